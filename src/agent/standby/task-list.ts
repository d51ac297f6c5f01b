// The background tasks for spec.replica.

export { CopiedAccountLocker } from "./account-locker.ts";
export { MissingDefinerObserver } from "./missing-definers.ts";
export { PeerAccountSync } from "./peer-account.ts";
export { ProgramPublisher } from "./program-publisher.ts";
export { SavedRelayLogCleaner } from "./saved-log-cleaner.ts";
export { SiteTask } from "./site-task.ts";
export { SourceCredentials } from "./source-credentials.ts";
