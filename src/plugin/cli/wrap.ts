// Pure: breaks long lines at spaces.

export const LINE_WIDTH = 100;

/** A kubectl command counts as one word, so that it can be copied. */
const WORD = / *(kubectl .*?(?:[.,;](?= )|$)|[^ ]+)/g;

/** Continuation lines are indented. A word that exceeds the width stays whole. */
export function wrap(text: string, width = LINE_WIDTH, indent = 0): string {
  return text.split("\n").flatMap((paragraph) => {
    const lines: string[] = [];
    let line = "";
    for (const word of paragraph.match(WORD) ?? []) {
      if (line.length > indent && line.length + word.length > width) {
        lines.push(line);
        line = " ".repeat(indent) + word.trimStart();
      } else line += word;
    }
    return [...lines, line];
  }).join("\n");
}

/** Joins the parts that are not empty with blank lines. */
export function paragraphs(...parts: string[]): string {
  return `${parts.filter((part) => part !== "").join("\n\n")}\n`;
}
