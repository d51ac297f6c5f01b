// Faults that point-in-time recovery has had or could have, as changes that cause them. mutate.ts checks that the
// seed of CI finds each.

export type Change = {
  readonly file: string;
  /** Occurs exactly once in the file. */
  readonly from: string;
  readonly to: string;
};

export const MUTATIONS: Readonly<Record<string, readonly Change[]>> = {
  /** Every 404 counts as "no such object", and an upload that gets it is not read back. */
  "404-is-success": [{
    file: "src/objectstore/s3-answer.ts",
    from: "if (canBeMissing && (",
    to: "if (status === 404 || canBeMissing && (",
  }, {
    file: "src/objectstore/s3.ts",
    from: 'if (answer?.headers["etag"] !== undefined) return;',
    to: 'if (answer === undefined || answer.headers["etag"] !== undefined) return;',
  }],
  /** The logs of a cloned server appear to continue any archive. */
  "clone-hides-gap": [{
    file: "src/mysql/binlog/binary-logs.ts",
    from: "unionGtidSets(String(event.Info), String(purged))",
    to: 'unionGtidSets(String(event.Info), "")',
  }],
  /** Neither retention nor `backup remove` knows that a differential needs its base. */
  "needed-base-removed": [{
    file: "src/controllers/schedule/removals.ts",
    from: "...allBackups.map(baseOf),",
    to: "",
  }, {
    file: "src/backup/remove.ts",
    from: "if (differential !== undefined) {",
    to: "if (differential === path) {",
  }],
  /** A replay applies statements about recovery accounts that the backup has dropped. */
  "recovery-accounts-replayed": [{
    file: "src/backup/archive/log-content.ts",
    from: "this.skipped.push(gtid)",
    to: "void gtid",
  }],
  /** The copy of a snapshot is recovered without its binary log, which decides the last commits. */
  "snapshot-without-binary-log": [{
    file: "src/controllers/jobs/restore-job.ts",
    from: "(source.snapshot !== undefined || last?.needsBinaryLog)",
    to: "last?.needsBinaryLog",
  }],
};
