// A client for `bench.sh watch`: our watch and store, configured as in the operator. With a fourth
// argument, lazy parsing is turned off.

import process from "node:process";
import { loadConnection } from "../../src/access/connection.ts";
import { type Pod, pods } from "../../src/api/kinds.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { connect } from "../../src/kube/client.ts";
import { WritableObjectCache } from "../../src/kube/store.ts";
import type { CacheUpdateEvent } from "../../src/kube/watcher.ts";
import { watch } from "../../src/kube/watch.ts";
import { counter, driverArguments, say, serveCommands } from "./driver.ts";

const { kubeconfig, namespace, marker } = driverArguments();
const deferred = process.argv.length < 6;
say(`version src/kube, Node.js ${process.version} ${process.execArgv.join(" ")}`);

const writer = new WritableObjectCache<Pod>();
const count = counter(marker);
serveCommands(() => writer.list());

const access = { kubeconfig, env: {}, log, clock };
const connection = await loadConnection(access);
const client = connect(connection, { userAgent: "bench", log, clock });
const forever = new AbortController().signal;
const take = (event: CacheUpdateEvent<Pod>): void => {
  const changes = writer.handle(event);
  if (event.type === "initDone") say("synced");
  else for (const { after } of changes) if (after) count(after);
};
const watched = { type: pods, namespace, deferred, compressed: true };
await watch({ ...watched, client, log, clock, take }, forever);
