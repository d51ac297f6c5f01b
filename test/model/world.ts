// The state that all parts of one model run share.

import type { Chance, ModelClock } from "./random.ts";
import type { ModelServer } from "./server.ts";

export interface World {
  readonly chance: Chance;
  readonly clock: ModelClock;
  readonly server: ModelServer;
  /** Nothing changes and nothing goes wrong any more. */
  readonly calm: boolean;
  /** Something may change. */
  readonly tick: () => void;
  /** Called when a peer has nothing left to send. */
  readonly idle: (who: object) => void;
  /** The watch has done what it must not. */
  readonly blame: (what: string) => void;
}
