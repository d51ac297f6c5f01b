// Parses mutations.txt: the guards, and the changes that remove each.

import { readFileSync } from "node:fs";
import { join } from "node:path";

/** A text of a file, from the project's root, and what it becomes. */
export type Change = { readonly file: string; readonly from: string; readonly to: string };
export type Mutation = {
  readonly name: string;
  readonly changes: readonly Change[];
  /** The test that holds what the simulation does not have. */
  readonly test: string | undefined;
};

export const MUTATIONS: string = join(import.meta.dirname, "mutations.txt");

/** In the order of the file. */
export function readMutations(): Mutation[] {
  return readFileSync(MUTATIONS, "utf8").split("\n# ").slice(1).map((block) => {
    const [head = "", ...changes] = block.split("\n@ ");
    const [name = "", said = ""] = head.split("\n");
    const test = /^= ((?:unit|simulation)\/\S+)/.exec(said)?.[1];
    return { name, changes: changes.map(readChange), test };
  });
}

function readChange(text: string): Change {
  const [file = "", ...lines] = text.split("\n");
  const of = (sign: string): string =>
    lines.filter((line) => line.startsWith(sign)).map((line) => line.slice(1)).join("\n");
  return {
    file: /^(src|test)\//.test(file) ? file : `src/agent/${file}`,
    from: of("-"),
    to: of("+"),
  };
}
