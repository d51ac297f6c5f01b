// Pure: the error of everything in this folder.

/** A dump cannot be read, loaded or written. The message names the cause, and the line if known. */
export class DumpError extends Error {
  override readonly name = "DumpError";
  readonly code = "DUMP";
  /** MySQL's error number, if the server refused a statement. */
  readonly errno: number | undefined;

  constructor(cause: string, place?: string, errno?: number) {
    super(place === undefined ? cause : `${place}: ${cause}`);
    this.errno = errno;
  }
}

/** Marks a note about a load whose result may differ from the original. */
export const WARNING_TAG = "Warning: ";

export const isWarning = (note: string): boolean => note.startsWith(WARNING_TAG);
