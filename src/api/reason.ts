// The declaration of a reason: its meaning, and whether a person must act on it.

/**
 * act          it may not end without a person, and data, availability or a request is at stake
 * wait         it ends by itself; after `limitMinutes`, a person should look for the cause
 * information  a healthy state, a deliberate choice, or advice that can wait
 */
export type Level = "act" | "wait" | "information";

export type Reason =
  | { readonly level: "act" | "information"; readonly meaning: string }
  | { readonly level: "wait"; readonly meaning: string; readonly limitMinutes: number };

export type Reasons = Readonly<Record<string, Reason>>;

export const act = (meaning: string): Reason => ({ level: "act", meaning });

export const information = (meaning: string): Reason => ({ level: "information", meaning });

export function waitUpTo(limitMinutes: number, meaning: string): Reason {
  return { level: "wait", meaning, limitMinutes };
}
