// Validation rules for custom resources. Each rule has two forms. The API server evaluates the CEL
// form when an object is written. The operator evaluates the TypeScript form when it reads a stored
// object.
//
// The two forms are defined side by side so that they are reviewed together. A contract test checks
// that both forms reject the same invalid values. A rule's `message` states the problem, and its
// `remedy` states the fix.

import { z } from "zod";

export type ValidationRule<T> = {
  /** The rule as a CEL expression. `self` is the value, with defaults already applied. */
  cel: string;
  /** The same rule in TypeScript. Returns true if the value is valid. */
  check: (value: T) => boolean;
  /** The field that the error names, relative to the value. Default: the value itself. */
  at?: string;
  message: string;
  remedy: string;
};

/**
 * A CEL transition rule, which compares the new value (`self`) with the old one (`oldSelf`). Only
 * the API server can enforce it.
 */
export type TransitionRule = Omit<ValidationRule<never>, "check"> & {
  /** Applies the rule to a new value too. `oldSelf` is then a CEL optional. */
  optionalOldSelf?: true;
};

type CelRule = { rule: string; message: string; fieldPath?: string; optionalOldSelf?: true };

/**
 * Attaches validation rules to a schema, both as CEL for the CRD and as zod checks. Call describe()
 * and default() on the returned schema, not on the one passed in.
 */
export function withValidationRules<S extends z.ZodType>(
  schema: S,
  rules: readonly ValidationRule<z.output<S>>[],
  transitions: readonly TransitionRule[] = [],
): S {
  const checked = schema.superRefine((value, context) => {
    for (const rule of rules) {
      if (rule.check(value)) continue;
      const path = rule.at?.split(".") ?? [];
      const { message, remedy } = rule;
      context.addIssue({ code: "custom", input: value, path, message, params: { remedy } });
    }
  });
  return checked.meta({ "x-kubernetes-validations": [...rules, ...transitions].map(renderRule) });
}

function renderRule(rule: TransitionRule): CelRule {
  const rendered: CelRule = { rule: rule.cel, message: `${rule.message}; ${rule.remedy}` };
  if (rule.at !== undefined) rendered.fieldPath = `.${rule.at}`;
  if (rule.optionalOldSelf) rendered.optionalOldSelf = true;
  return rendered;
}

/** Returns a rule that forbids changing a field after the object is created. */
export function immutabilityRule(message: string, remedy: string): TransitionRule {
  return { cel: "self == oldSelf", message, remedy };
}

export type StringMapLimits = { maxEntries: number; maxLength: number; pattern?: string };

/**
 * A map of strings with limited size, so that CEL rules on it stay within the API server's cost
 * limit.
 */
export function stringMapSchema(options: StringMapLimits) {
  const { maxEntries, maxLength, pattern } = options;
  const text = z.string().max(maxLength);
  const value = pattern === undefined ? text : text.regex(new RegExp(pattern));
  return boundedMapSchema(value, maxEntries);
}

/** A map with at most `maxEntries` entries. */
export function boundedMapSchema<V extends z.ZodType>(value: V, maxEntries: number) {
  const isSmall = (map: Record<string, unknown>): boolean => Object.keys(map).length <= maxEntries;
  return z.record(z.string(), value)
    .refine(isSmall, { error: `must have at most ${maxEntries} entries` })
    .meta({ maxProperties: maxEntries });
}
