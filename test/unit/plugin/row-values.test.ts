// Who sees an applier's full error in `kubectl mysql status`.

import t from "tap";
import type { Cluster } from "../../../src/api/cluster/cluster.ts";
import { type Kubectl, KubectlError } from "../../../src/plugin/kubectl.ts";
import { revealApplierErrors } from "../../../src/plugin/row-values.ts";

function reveal(message: string, isRoot: boolean): string {
  const instances = [
    { name: "m-0", state: "Online", role: "primary" },
    { name: "m-1", state: "Error", message },
  ];
  const kubectl = {
    withTimeout: () => kubectl,
    get() {
      if (!isRoot) throw new KubectlError("secrets is forbidden");
      return { data: { password: btoa("secret") } };
    },
    run: (args: string[], input: string) =>
      args.includes("m-1") && input.includes("LAST_ERROR") ? "Duplicate entry 'a\x1b'\n" : "",
  } as unknown as Kubectl;
  return revealApplierErrors(
    kubectl,
    { metadata: { name: "m" }, status: { instances } } as unknown as Cluster,
  );
}

t.test("only root sees a hidden value", (t) => {
  const hidden = "Duplicate entry [hidden]";
  t.equal(reveal(hidden, true), "\nThe applier's full error on m-1: Duplicate entry 'a '\n");
  t.equal(reveal(hidden, false), "");
  t.equal(reveal("mysqld is down", true), "", "nothing is read without a hidden value");
  t.end();
});
