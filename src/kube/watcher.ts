// Pure: the state machine of a watch. watch.ts executes its commands and reports the results. All
// rules about lists, resourceVersions and restarts are transitions here:
//
//   streaming (list and watch in one) ──end of initial events──▶ watching
//   streaming ──refused──▶ listing (pages) ──last page──▶ watching
//   watching ──closed──▶ watching from the last version, without a relist
//   watching ──gone──▶ streaming again (the version was compacted)
//
// No resourceVersion is recorded while streaming, because initial events arrive in any order.

import type { ListPage } from "./objects.ts";
import { compareResourceVersions } from "./resource.ts";

/**
 * An event for the store. The objects sent between "init" and "initDone" are a complete list, and
 * replace the store's content.
 */
export type WatcherEvent<T> = { type: "init" } | { type: "initDone" } | ObjectEvent<T>;

export type ObjectEvent<T> = {
  type: "apply" | "delete";
  object: T;
  /** The unparsed spec and status, if parsing is deferred. Copy the buffer before keeping it. */
  rest?: Buffer | undefined;
  /**
   * The reason why the object is malformed, if it is. `object` then contains only the valid
   * metadata fields.
   */
  unreadable?: string;
};

// `moved` is true if the resourceVersion has advanced since this watch was opened.
type Watching = { phase: "watching"; resourceVersion: string; moved: boolean };
export type WatcherState = { phase: "streaming" } | { phase: "listing"; paged: boolean } | Watching;

/**
 * Why a list or watch request ended.
 *   closed   either side closed the stream, cleanly or not
 *   short    the stream was closed right after it opened
 *   gone     the resourceVersion or the continue token has expired
 *   busy     the same request can be retried later
 *   refused  the server rejects this kind of request
 *   broken   changes may have been missed, so a relist is needed
 */
export type RequestEndReason = "closed" | "short" | "gone" | "busy" | "refused" | "broken";

export type WatcherInput<T> =
  | { type: "page"; events: ObjectEvent<T>[] } & Omit<ListPage<T>, "items">
  | { type: "changed"; event: ObjectEvent<T>; resourceVersion: string | undefined }
  | { type: "bookmark"; resourceVersion: string; initialEventsEnd: boolean }
  // An event of an unknown type, or an object without a name.
  | { type: "skipped"; why: string }
  | { type: "ended"; how: RequestEndReason; why: string };

export type WatcherCommand =
  | { type: "list"; continueToken: string | undefined; paged: boolean }
  // Opens a watch. Without a resourceVersion, the watch first sends all existing objects.
  | { type: "watch"; resourceVersion: string | undefined; backoff: boolean }
  | { type: "read" };

export type WatcherStep<T> = {
  state: WatcherState;
  events: WatcherEvent<T>[];
  command: WatcherCommand;
};

/** Starts a new streaming list. The store discards any incomplete earlier list. */
export function startStreamingList<T>(backoff = false): WatcherStep<T> {
  const command = { type: "watch", resourceVersion: undefined, backoff } as const;
  return { state: { phase: "streaming" }, events: [{ type: "init" }], command };
}

/** Returns the next state, the events for the store and the next command. */
export function stepWatcher<T>(state: WatcherState, input: WatcherInput<T>): WatcherStep<T> {
  switch (input.type) {
    case "page": {
      const { events, continueToken, resourceVersion } = input;
      if (continueToken !== undefined) {
        return { state, events, command: { type: "list", continueToken, paged: true } };
      }
      return watchAgain(watching(resourceVersion), false, [...events, { type: "initDone" }]);
    }
    case "changed":
      // Drop an event that is older than the watch's resourceVersion. An event with an equal
      // resourceVersion is not a duplicate, because several deletions can share one. This happens
      // when an etcd lease expires and etcd deletes all its keys at once.
      if (compareWithCurrent(input.resourceVersion, state) < 0) return read(state);
      return read(advance(state, input.resourceVersion), input.event);
    case "bookmark":
      if (state.phase !== "streaming") return read(advance(state, input.resourceVersion));
      return input.initialEventsEnd
        ? read(watching(input.resourceVersion), { type: "initDone" })
        : read(state);
    case "skipped":
      return read(state);
    case "ended":
      return recover(state, input.how);
  }
}

function recover<T>(state: WatcherState, how: RequestEndReason): WatcherStep<T> {
  if (state.phase === "watching" && (how === "closed" || how === "short" || how === "busy")) {
    // Back off if the server closed the watch at once without sending anything new.
    return watchAgain(state, how === "busy" || (how === "short" && !state.moved));
  }
  if (state.phase === "streaming" && how === "refused") return list(true);
  // The continue token expired during paging, so list everything in one request.
  if (state.phase === "listing" && how === "gone" && state.paged) return list(false);
  // Start again with a new list, after a backoff. The backoff also applies to an expired
  // resourceVersion, because frequent etcd compaction would otherwise cause a tight loop of
  // relists.
  return startStreamingList(true);
}

function list<T>(paged: boolean): WatcherStep<T> {
  const command = { type: "list", continueToken: undefined, paged } as const;
  return { state: { phase: "listing", paged }, events: [{ type: "init" }], command };
}

const watching = (at: string): Watching => ({
  phase: "watching",
  resourceVersion: at,
  moved: true,
});

/**
 * Compares `version` with the resourceVersion that the watch has reached. Returns 0 during the
 * initial list, when the watch has no resourceVersion yet.
 */
function compareWithCurrent(version: string | undefined, state: WatcherState): number {
  return state.phase === "watching" ? compareResourceVersions(version, state.resourceVersion) : 0;
}

function advance(state: WatcherState, to: string | undefined): WatcherState {
  return to !== undefined && compareWithCurrent(to, state) > 0 ? watching(to) : state;
}

function read<T>(state: WatcherState, ...events: WatcherEvent<T>[]): WatcherStep<T> {
  return { state, events, command: { type: "read" } };
}

function watchAgain<T>(
  state: Watching,
  backoff: boolean,
  events: WatcherEvent<T>[] = [],
): WatcherStep<T> {
  const command = { type: "watch", resourceVersion: state.resourceVersion, backoff } as const;
  return { state: { ...state, moved: false }, events, command };
}
