// Pure: shortens messages that quote each other, as conditions and Events quote the members.

/** A shorter sentence is easier to read again than to look up. */
const MIN_LENGTH = 40;
/** A Unicode noncharacter, which stands for a removed sentence. */
const GAP = "\uFFFF";
/** Such as `main-1: ` or `DiskFull: `, which a quote may leave out. */
const LABELS = /^([\w-]+: )+/;

/**
 * Returns a function that removes the sentences of the messages that it was given before. It
 * returns an empty string for a message that says nothing new.
 */
export function createRepeatFilter(): (message: string) => string {
  const seen: string[] = [];
  return (message) => {
    let marked = message;
    for (const sentence of seen.toSorted((a, b) => b.length - a.length)) {
      marked = marked.replaceAll(sentence, (_, at: number, text: string) => {
        const endsHere = /^(\.?$|[.;] |\.?\))/.test(text.slice(at + sentence.length));
        return endsHere ? GAP : sentence;
      });
    }
    const bare = message.replace(LABELS, "");
    seen.push(...[bare, ...bare.split(". ")].filter(({ length }) => length >= MIN_LENGTH));
    const rest = marked.replace(/\uFFFF(\. \uFFFF)+/g, GAP).replace(/ \((\w+: )?\uFFFF\)/g, "")
      .replace(/^\uFFFF([.;] )?|[.:;]? ?\uFFFF/g, "");
    const hasOnlyLabels = rest !== message && !rest.replace(/[.;] /g, "").includes(" ");
    return hasOnlyLabels ? "" : rest;
  };
}
