// A session that its owner keeps between uses, and that is opened again once it is broken.

import type { Session } from "./session.ts";

export class KeptSession {
  #session: Session | undefined;
  #opening: Promise<Session> | undefined;

  /** The session, if it is open. */
  get current(): Session | undefined {
    return this.#session?.broken === false ? this.#session : undefined;
  }

  /**
   * Returns the open session, or calls `open`. Concurrent callers share one login. If `close` is
   * called during that login, they get a closed session, on which every statement fails.
   * @throws what `open` throws
   */
  async get(open: () => Promise<Session>): Promise<Session> {
    const { current } = this;
    if (current !== undefined) return current;
    if (this.#opening !== undefined) return await this.#opening;
    const opening = this.#opening = open();
    try {
      const session = await opening;
      if (this.#opening === opening) this.#session = session;
      else session.close();
      return session;
    } finally {
      if (this.#opening === opening) this.#opening = undefined;
    }
  }

  /** Closes the session, also one that is still logging in. A later `get` opens a new one. */
  close(): void {
    this.#opening = undefined;
    this.#session?.close();
  }
}
