// The image's Node.js flags save memory, but double the CPU time of dumps and page checksums.

import process from "node:process";
import { setFlagsFromString } from "node:v8";

/** Call this after the imports, because V8 rejects the compile cache once a flag has changed. */
export function preferSpeed(): void {
  if (!process.execArgv.includes("--memory-saver-mode")) return;
  setFlagsFromString("--opt --no-memory-saver-mode --heap-growing-percent=50");
}
