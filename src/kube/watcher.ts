// Pure: the state machine of a watch. watch.ts executes its commands and reports the results. All
// rules about lists, resourceVersions and restarts are transitions here:
//
//   streaming (list and watch in one) ──end of initial events──▶ watching
//   streaming ──refused──▶ listing (pages) ──last page──▶ watching
//   watching ──closed──▶ watching from the last version, without a relist
//   watching ──gone──▶ streaming again (the version was compacted)
//
// "Refused" means that the server does not support streaming lists. "Gone" is HTTP 410.
//
// An interrupted streaming list cannot be resumed from a resourceVersion, because its events are
// not ordered by version.

import type { ListPage } from "./objects.ts";
import { compareResourceVersions } from "./resource.ts";

/**
 * An event for the store. The objects sent between "init" and "initDone" are a complete list, and
 * replace the store's content.
 */
export type CacheUpdateEvent<T> = { type: "init" } | { type: "initDone" } | WatchedObjectEvent<T>;

export type WatchedObjectEvent<T> = {
  type: "apply" | "delete";
  object: T;
  /** The unparsed spec and status, if parsing is deferred. Copy the buffer before keeping it. */
  rest?: Buffer | undefined;
  /**
   * Set only if the object is malformed, and gives the reason. `object` then contains only the
   * valid metadata fields.
   */
  unreadable?: string;
};

// The state of a watch after its initial list. `moved` is true if the resourceVersion has advanced
// since the watch was opened.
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
export type ListOrWatchEndReason = "closed" | "short" | "gone" | "busy" | "refused" | "broken";

/** An input to the watch state machine: data from the API server, or the end of a request. */
export type WatchStateInput<T> =
  | { type: "page"; events: WatchedObjectEvent<T>[] } & Omit<ListPage<T>, "items">
  | { type: "changed"; event: WatchedObjectEvent<T>; resourceVersion: string | undefined }
  | { type: "bookmark"; resourceVersion: string; initialEventsEnd: boolean }
  // An event of an unknown type, or an object without a name.
  | { type: "skipped"; why: string }
  | { type: "ended"; how: ListOrWatchEndReason; why: string };

export type WatcherCommand =
  | { type: "list"; continueToken: string | undefined; paged: boolean }
  // Opens a watch. Without a resourceVersion, the watch first sends all existing objects.
  | { type: "watch"; resourceVersion: string | undefined; backoff: boolean }
  | { type: "read" };

export type WatchTransition<T> = {
  state: WatcherState;
  events: CacheUpdateEvent<T>[];
  command: WatcherCommand;
};

/** Starts a new streaming list. The store discards any incomplete earlier list. */
export function startStreamingList<T>(backoff = false): WatchTransition<T> {
  const command = { type: "watch", resourceVersion: undefined, backoff } as const;
  return { state: { phase: "streaming" }, events: [{ type: "init" }], command };
}

/** Returns the next state, the events for the store and the next command. */
export function nextWatchTransition<T>(
  state: WatcherState,
  input: WatchStateInput<T>,
): WatchTransition<T> {
  switch (input.type) {
    case "page": {
      const { events, continueToken, resourceVersion } = input;
      if (continueToken !== undefined) {
        return { state, events, command: { type: "list", continueToken, paged: true } };
      }
      return watchAgain(watching(resourceVersion), false, [...events, { type: "initDone" }]);
    }
    case "changed":
      // Drop an event that is older than the last one received. An event with the same
      // resourceVersion is not a duplicate: objects that etcd deletes in one transaction share a
      // version, for example when their etcd lease expires.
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

function recover<T>(state: WatcherState, how: ListOrWatchEndReason): WatchTransition<T> {
  if (state.phase === "watching" && (how === "closed" || how === "short" || how === "busy")) {
    // Back off if the server closed the watch at once without sending anything new.
    return watchAgain(state, how === "busy" || (how === "short" && !state.moved));
  }
  if (state.phase === "streaming" && how === "refused") return list(true);
  // The continue token expired during paging, so list everything in one request.
  if (state.phase === "listing" && how === "gone" && state.paged) return list(false);
  // In all other cases, back off and then list all objects again. Back off even if the
  // resourceVersion has merely expired. Otherwise frequent etcd compaction could make the client
  // list in a tight loop.
  return startStreamingList(true);
}

function list<T>(paged: boolean): WatchTransition<T> {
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

function read<T>(state: WatcherState, ...events: CacheUpdateEvent<T>[]): WatchTransition<T> {
  return { state, events, command: { type: "read" } };
}

function watchAgain<T>(
  state: Watching,
  backoff: boolean,
  events: CacheUpdateEvent<T>[] = [],
): WatchTransition<T> {
  const command = { type: "watch", resourceVersion: state.resourceVersion, backoff } as const;
  return { state: { ...state, moved: false }, events, command };
}
