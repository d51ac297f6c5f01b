// Who may still need this member's binary logs, and what each already has: the other members and the
// archive. Every member asks for itself, because any of them can become a donor or the primary.
//
// A reader that does not answer keeps its last known set. Sets only grow, so that keeps too many
// logs and never too few.

import { startDeadline, untilAborted } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { GtidSet } from "../../../mysql/replication/gtid-set.ts";
import { readData } from "../../../mysql/queries.ts";
import type { Uses } from "../../context.ts";
import type { UpView } from "../../decide/facts.ts";
import { podOfMember } from "../../settings.ts";
import { openPeer, parseAddress } from "../../observe/peers.ts";

export type ReadersOptions = Uses<"identity" | "login" | "open" | "clock" | "log">;

/** What each reader has, by its Pod's name or ARCHIVE; undefined if it has never answered. */
export type Positions = ReadonlyMap<string, GtidSet | undefined>;

type Ask = () => Promise<string | undefined>;

export const ARCHIVE = "the archive";
/** The volume keeps filling meanwhile. A later answer is used in the next round. */
const WAIT_MS = 2_000;

export class LogReaders {
  readonly #options: ReadersOptions;
  readonly #known = new Map<string, GtidSet>();
  readonly #asking = new Map<string, Promise<void>>();

  constructor(options: ReadersOptions) {
    this.#options = options;
  }

  /** `archived` is undefined if the Cluster has no archive. */
  async read(local: UpView, archived: Ask | undefined): Promise<Positions> {
    const readers = this.#peersOf(local);
    if (archived !== undefined) readers.set(ARCHIVE, archived);
    const answers = Promise.all([...readers].map(([name, ask]) => this.#ask(name, ask)));
    const deadline = startDeadline(this.#options.clock, WAIT_MS);
    await Promise.race([answers, untilAborted(deadline.signal)]);
    deadline.clear();
    return new Map([...readers.keys()].map((name) => [name, this.#known.get(name)]));
  }

  /** Those in the metadata, and those that are joining. */
  #peersOf({ data, member }: UpView): Map<string, Ask> {
    const { identity } = this.#options;
    const registered = (data?.metadata?.instances ?? []).map(({ address }) =>
      parseAddress(address)
    );
    const peers = new Map<string, Ask>();
    for (const { host, port } of [...registered, ...member.members]) {
      const pod = podOfMember(identity, { host, port });
      if (pod === undefined || pod === identity.podName) continue;
      peers.set(pod, () => this.#readPeer(`${host}:${port}`));
    }
    return peers;
  }

  async #readPeer(address: string): Promise<string> {
    const session = await openPeer(address, this.#options);
    const { executed, received } = await readData(session).finally(() => session.close());
    return [executed, received].filter((set) => set !== "").join(",");
  }

  #ask(name: string, ask: Ask): Promise<void> {
    const asking = this.#asking.get(name) ?? ask()
      .then((gtids) => {
        if (gtids !== undefined) this.#known.set(name, new GtidSet(gtids));
      })
      .catch((error: unknown) => {
        this.#options.log.debug("position not read", { of: name, err: describeError(error) });
      })
      .finally(() => this.#asking.delete(name));
    this.#asking.set(name, asking);
    return asking;
  }
}
