// A real group for the tests of dumps, with the code of import, export, Backup and Restore on it.

import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { promisify } from "node:util";
import type { Test } from "tap";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { storeDump } from "../../src/backup/dump/dump.ts";
import { dumpSessionsOn } from "../../src/backup/group.ts";
import { loadDump } from "../../src/backup/dump/load-dump.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { renderOptionFile } from "../../src/mysql/accounts/accounts.ts";
import { openDumpFile } from "../../src/mysql/dump/source/file.ts";
import type { Confirm } from "../../src/plugin/cli/terminal.ts";
import { exportDump, type ExportOptions } from "../../src/plugin/dump/export.ts";
import { importDump, type ImportFlags, parseImportFlags } from "../../src/plugin/dump/import.ts";
import { login } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";

/** With `confirm`, an import has a terminal. */
export type Flags = ImportFlags & { readonly confirm?: Confirm };

const LIMIT_MS = 300_000;

export async function openDumpStage(t: Test, offset: number, size: number) {
  const stage = await openStage(t, offset);
  const ports = [4101, 4102].slice(0, size);
  await stage.formCluster(ports);
  const primary = stage.server(4101);
  await primary.query("SET GLOBAL sql_generate_invisible_primary_key = ON");
  const folder = mkdtempSync(`${tmpdir()}/dump-`);
  t.teardown(() => rmSync(folder, { recursive: true }));
  mkdirSync(`${folder}/store`);
  const optionFile = `${folder}/root.cnf`;
  writeFileSync(optionFile, renderOptionFile({ user: "root", password: "rootpw" }));
  for (const name of ["mysqldump", "mysql"]) {
    const command = programCommand(findServerRoot(), `usr/bin/${name}`).join(" ");
    writeFileSync(`${folder}/${name}`, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
  }
  const job = {
    ...{ clock, log, login, optionFile, path: "dump.sql.gz", databases: ["shop"] },
    env: { PATH: `${folder}:/usr/bin:/bin` },
    storage: { persistentVolumeClaim: { claimName: "backups" } },
    ...{ keysDirectory: "", encryptionDirectory: "/nowhere", backupsDirectory: `${folder}/store` },
    members: [{ host: primary.host, port: primary.port }],
  };
  const members = {
    all: ports.map((port, at) => ({
      name: `main-${at}`,
      isOnline: true,
      open: dumpSessionsOn(job, stage.server(port)),
    })),
    isPrimary: () => false,
    openPrimary: dumpSessionsOn(job, primary),
  };
  const progressLines: string[] = [];
  const progress = (line: string) => void progressLines.push(line);
  const limit = () => AbortSignal.timeout(LIMIT_MS);

  /** Runs a script with the plain mysql client, and returns its output. */
  async function mysql(script: Buffer | string, ...flags: string[]): Promise<string> {
    const connection = [`--defaults-file=${optionFile}`, `-h${primary.host}`, `-P${primary.port}`];
    const args = [...connection, "--default-character-set=utf8mb4", "-Nr", ...flags];
    const running = promisify(execFile)(`${folder}/mysql`, args, {
      timeout: LIMIT_MS,
      maxBuffer: 2 ** 28,
    });
    running.child.stdin?.on("error", () => {}).end(script); // the exit code reports the cause
    return (await running).stdout.trimEnd();
  }

  async function importFile(path: string, flags: Flags = {}, signal = limit()) {
    const file = await openDumpFile(path);
    const options = { ...parseImportFlags(flags), confirm: flags.confirm, file, progress };
    return await importDump(members, options, signal).finally(file.close);
  }

  return {
    ...{ stage, primary, folder, job, members, progressLines, mysql, importFile },
    importText(text: Buffer | string, flags: Flags = {}, signal = limit()) {
      writeFileSync(`${folder}/import.sql`, text);
      return importFile(`${folder}/import.sql`, flags, signal);
    },
    async exportText(flags: Partial<ExportOptions> = {}, signal = limit()) {
      const { file = `${folder}/export.sql` } = flags;
      rmSync(file, { force: true });
      const report = await exportDump(
        members.openPrimary,
        { file, progress, database: ["shop"], ...flags },
        signal,
      );
      return { report, text: readFileSync(file) };
    },
    backUp: (more: Partial<Parameters<typeof storeDump>[0]> = {}) =>
      storeDump({ ...job, ...more }, limit()),
    restore: (more: Partial<Parameters<typeof loadDump>[0]> = {}) =>
      loadDump({ ...job, ...more }, limit()),
  };
}
