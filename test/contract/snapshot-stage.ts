// A group of two durable members, each on a file system in an image of its own. A snapshot is a
// reflink of that image, so it has only what a power failure would have left. Needs root.

import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { pipeline } from "node:stream";
import type { Test } from "tap";
import type { Plan } from "../../fixtures/kubernetes/plan.ts";
import { copyImage, makePool, removePool } from "../../fixtures/kubernetes/pool.ts";
import { must, run } from "../../fixtures/kubernetes/processes.ts";
import { createMysqld, type Mysqld, ROOT_PASSWORD } from "../../fixtures/mysqld/mod.ts";
import { findServerRoot } from "../../fixtures/mysqld/server-root.ts";
import { fetchManifest } from "../../src/backup/restore.ts";
import { readDonorRecord } from "../../src/backup/volume-snapshot/donor.ts";
import { formatTime } from "../../src/base/clock.ts";
import { setPageState } from "../../src/mysql/pages/state.ts";
import { withSession } from "./mysql-session.ts";
import { runProgram } from "./mysqlsh-program.ts";
import { EPOCH, Recovery, ROOT } from "./recovery-stage.ts";
import { Ledger } from "./snapshot-ledger.ts";
import { JobPod, type PodOptions, STORAGE } from "./snapshot-pod.ts";
import { MEMBER_ADDRESS } from "./snapshot-process.ts";

export const NEW_PASSWORD = "of the new Cluster";
export const LATEST = { until: { latest: true } } as const;
const MEMBER_OPTIONS = {
  "innodb-flush-log-at-trx-commit": "1",
  "innodb-doublewrite": "ON",
  "sync-binlog": "1",
  "relay-log": "relay-bin",
  "binlog-row-metadata": "FULL",
  "plugin-load-add": "group_replication.so;mysql_clone.so",
};

export type Volume = { readonly path: string; readonly image: string } & AsyncDisposable;
export type Member = { readonly server: Mysqld; readonly volume: Volume };
export type Choice = { readonly folder: string; readonly member: Member };
export type Snapshot = Choice & { readonly image: string; readonly takenAt: string };

export class SnapshotStage {
  readonly folder: string;
  readonly recovery: Recovery;
  readonly members: Member[] = [];
  ledger!: Ledger;
  readonly #port: number;
  readonly #mounted = new Set<Volume>();
  #version = "";
  #count = 0;

  private constructor(folder: string, port: number) {
    this.folder = folder;
    this.#port = port;
    this.recovery = new Recovery(folder, port + 1);
  }

  /** It uses `port` and the next four. */
  static async open(t: Test, port: number): Promise<SnapshotStage> {
    const stage = new SnapshotStage(await mkdtemp(`${tmpdir()}/snapshots-`), port);
    t.teardown(() => stage.#close());
    await makePool({ run: stage.folder, nodes: [] } as unknown as Plan, findServerRoot().root);
    await Promise.all([0, 1].map((ordinal) => stage.#addMember(ordinal)));
    const { primary, secondary } = stage;
    // A Job expects the members at the port of its own server.
    createServer((client) => pipeline(client, connect(port + 3, "127.0.0.1"), client, () => {}))
      .listen(port, MEMBER_ADDRESS).unref();
    await stage.#shell("dba", "create-cluster", "main");
    const join = [secondary.server.address, "--recoveryMethod=incremental"];
    await stage.#shell("cluster", "add-instance", ...join);
    stage.#version = String((await primary.server.query("SELECT VERSION() v"))[0]?.v).split(
      "-",
    )[0]!;
    stage.ledger = await Ledger.open(primary.server);
    return stage;
  }

  get primary(): Member {
    return this.members[0]!;
  }

  get secondary(): Member {
    return this.members[1]!;
  }

  nextPath(): string {
    return `${ROOT}/backups/${String(++this.#count).padStart(4, "0")}`;
  }

  donorArgs(path: string): string[] {
    return ["backup", "choose-donor", "--path", path, "--storage", JSON.stringify(STORAGE)];
  }

  /** The Job prefers the secondary, unless its pages are suspect. */
  async chooseDonor(wanted = this.secondary, path = this.nextPath()): Promise<Choice> {
    const state = wanted === this.primary ? "requested" : "checked";
    await withSession(this.primary.server, (session) => setPageState(session, "checked"));
    await withSession(this.secondary.server, (session) => setPageState(session, state));
    const pod = await this.pod({ path, volume: `${this.folder}/none` });
    const { folder } = JSON.parse(await pod.run(this.donorArgs(path)));
    const { donor } = await readDonorRecord({ ...this.recovery.place, path: folder }, signal());
    if (donor.port !== wanted.server.port) throw new Error(`the Job has chosen ${donor.port}`);
    return { folder, member: wanted };
  }

  async cut(choice: Choice): Promise<Snapshot> {
    const image = this.#nextImage();
    await copyImage(choice.member.volume.image, image);
    return { ...choice, image, takenAt: formatTime(Date.now() + 1000) };
  }

  /** A new volume with the content of a snapshot, or of a volume whose power fails now. */
  async copy(source: { readonly image: string }): Promise<Volume> {
    const image = this.#nextImage();
    await copyImage(source.image, image);
    return await this.#mount(image);
  }

  /** A Pod of the members' Cluster. */
  pod(options: Pick<PodOptions, "path" | "volume"> & Partial<PodOptions>): Promise<JobPod> {
    const cluster = { port: this.#port, password: ROOT_PASSWORD, version: this.#version };
    const keys = `${this.primary.volume.path}/data`;
    return JobPod.create({ folder: this.folder, keys, ...cluster, ...options });
  }

  proofPod({ folder, takenAt }: Snapshot, volume: Volume, verify = "Start"): Promise<JobPod> {
    const args = ["--backup-name", "hourly", "--verify", verify, "--epoch", EPOCH];
    const last = { verb: "prove", args: [...args, "--snapshot-name", "s", "--taken-at", takenAt] };
    return this.pod({ path: folder, snapshot: folder, volume: volume.path, last });
  }

  /** A Pod of a new Cluster. */
  restorePod({ folder }: Choice, volume: Volume, more: Partial<PodOptions> = {}): Promise<JobPod> {
    const cluster = { port: this.#port + 1, password: NEW_PASSWORD };
    return this.pod({ path: folder, snapshot: folder, volume: volume.path, ...cluster, ...more });
  }

  /** Runs the whole proof, and resolves with the manifest. `change` first edits the copy. */
  async prove(snapshot: Snapshot, verify = "Start", change = async (_data: string) => {}) {
    await using volume = await this.copy(snapshot);
    await change(`${volume.path}/data`);
    await using pod = await this.proofPod(snapshot, volume, verify);
    await pod.prepare();
    await pod.finish();
    const place = { ...this.recovery.place, path: snapshot.folder };
    return (await fetchManifest(place, signal())).manifest;
  }

  #nextImage(): string {
    return `${this.folder}/pool/snapshots/${++this.#count}.img`;
  }

  async #mount(image: string): Promise<Volume> {
    const path = `${this.folder}/volume-${++this.#count}`;
    await mkdir(path);
    // A reflink includes all that has reached the image, so the image itself need not be flushed.
    await must(["mount", "-o", "loop,nobarrier", image, path]);
    const volume = {
      path,
      image,
      [Symbol.asyncDispose]: async () => {
        if (!this.#mounted.delete(volume)) return;
        await must(["umount", "--lazy", path]);
        // This also removes the mount from every mount namespace that has inherited it.
        await run(["rmdir", path]);
        await rm(image);
      },
    };
    this.#mounted.add(volume);
    return volume;
  }

  async #addMember(ordinal: number): Promise<void> {
    const image = this.#nextImage();
    await must(["truncate", "--size=1G", image]);
    await must(["mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image]);
    const volume = await this.#mount(image);
    const [port, serverId] = [this.#port + 3 + ordinal, 1000 + ordinal];
    const server = await createMysqld({ port, serverId, options: MEMBER_OPTIONS });
    this.members[ordinal] = { server, volume };
    await must(["mv", `${server.directory}/data`, volume.path]);
    await must(["sync", "-f", volume.path]);
    await symlink(`${volume.path}/data`, `${server.directory}/data`);
    await server.start();
  }

  async #shell(...command: string[]): Promise<void> {
    const file = `${this.folder}/client.cnf`;
    await writeFile(file, `[client]\nuser=root\npassword=${ROOT_PASSWORD}\n`, { mode: 0o600 });
    const usual = [`--defaults-extra-file=${file}`, "--no-wizard", "--json=raw"];
    const args = [...usual, `root@${this.primary.server.address}`, "--", ...command];
    const outcome = await runProgram(args, this.folder, {});
    if (outcome.exitCode !== 0) throw new Error(outcome.stdout + outcome.stderr);
  }

  async #close(): Promise<void> {
    this.ledger?.close();
    for (const { server } of this.members) await server.destroy();
    for (const volume of this.#mounted) await volume[Symbol.asyncDispose]();
    await removePool(this.folder);
    await rm(this.folder, { recursive: true });
  }
}

export const signal = (): AbortSignal => AbortSignal.timeout(300_000);
