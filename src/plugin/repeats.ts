// Pure: shortens messages that quote each other, as conditions and Events quote the members.

/** A shorter sentence is easier to read again than to look up. */
const MIN_LENGTH = 40;
/** A Unicode noncharacter, which stands for a removed sentence. */
const GAP = "\uFFFF";

/** Returns a function that removes the sentences of the messages that it was given before. */
export function createRepeatFilter(): (message: string, pointer?: string) => string {
  const seen: string[] = [];
  return (message, pointer = "see above") => {
    const marked = seen.reduce(
      (text, sentence) =>
        text.replaceAll(
          sentence,
          (_, at: number) =>
            /^(\.?$|[.;] |\.?\))/.test(text.slice(at + sentence.length)) ? GAP : sentence,
        ),
      message,
    );
    seen.push(...marked.split(". ").filter(({ length }) => length >= MIN_LENGTH));
    return marked.replace(/\uFFFF(\. \uFFFF)+/g, GAP).replaceAll(` (${GAP})`, "")
      .replaceAll(`. ${GAP}`, ` (${pointer})`).replaceAll(GAP, pointer);
  };
}
