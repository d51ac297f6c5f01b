import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import {
  HostsFile,
  parseAddresses,
  parseHosts,
  renderHosts,
} from "../../../../src/agent/init/hosts-file.ts";

const KUBELET = "# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n" +
  "10.0.0.1\tmain-0.main\tmain-0\nfd00::1\tmain-0.main\tmain-0\n\n" +
  "# Entries added by HostAliases.\n10.9.9.9\tProxy # ours\r\n#10.8.8.8 old";

t.test("a name has its first address, in any letter case, and comments have none", async (t) => {
  t.strictSame(
    [...parseAddresses(KUBELET)],
    [
      ["localhost", "127.0.0.1"],
      ["main-0.main", "10.0.0.1"],
      ["main-0", "10.0.0.1"],
      ["proxy", "10.9.9.9"],
    ],
  );
});

t.test("random entries survive rendering, and the length depends only on the names", async (t) => {
  let seed = 1;
  const below = (limit: number) => (seed = seed * 48_271 % 2_147_483_647) % limit;
  const draw = () =>
    below(2) === 0
      ? Array.from({ length: 4 }, () => below(256)).join(".")
      : Array.from({ length: 8 }, () => below(65_536).toString(16)).join(":");
  const wrong = [];
  for (let run = 0; run < 300; run++) {
    const names = Array.from({ length: below(10) }, (_, n) => `main-${n}.other`);
    const base = KUBELET.slice(0, below(KUBELET.length + 1));
    const [one, other] = [0, 1].map(() => new Map(names.map((name) => [name, draw()])));
    const text = renderHosts({ base, entries: one! });
    const isRight = text.length === renderHosts({ base, entries: other! }).length &&
      parseHosts(text).base === base &&
      names.every((name) =>
        parseAddresses(text).get(name) === one?.get(name) &&
        parseHosts(text).entries.get(name) === one?.get(name)
      );
    if (!isRight) wrong.push(text);
  }
  t.strictSame(wrong, []);
});

t.test("the file keeps its inode and the kubelet's lines, and never shrinks", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "hosts-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "hosts");
  t.equal(HostsFile.openIfMounted(path), undefined);
  writeFileSync(path, KUBELET);
  const file = HostsFile.openIfMounted(path)!;
  const { ino } = statSync(path);
  file.write(new Map([["main-1.main", "10.0.0.22"], ["main-2.main", "10.0.0.3"]]));
  const { size } = statSync(path);
  file.write(new Map([["main-1.main", "10.0.0.4"]]));
  t.match(statSync(path), { ino, size });
  t.ok(readFileSync(path, "utf8").startsWith(KUBELET));
  t.strictSame(["MAIN-1.main", "main-2.main"].map((name) => file.lookUp(name)), [
    "10.0.0.4",
    undefined,
  ]);
});
