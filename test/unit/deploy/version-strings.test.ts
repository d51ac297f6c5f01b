// Which version strings `npm run generate` rewrites, and which it leaves alone.

import t from "tap";
import { withVersion } from "../../../scripts/version-strings.ts";

t.test("the current version is replaced in tags, file names and manifest fields", async (t) => {
  const cases = [
    ["README.md", "-t REGISTRY/mysql-operator:V -t REGISTRY/mysql-operator-minimal:V ."],
    ["install.md", "mysql-operator-chart-V.tgz, mysql-operator-V.tgz, kubectl-mysql-V.tar.gz"],
    ["Chart.yaml", "version: V\nappVersion: V\ndependencies:\n  - name: backups\n    version: V"],
    ["kustomization.yaml", "    newTag: V\n    image: mysql-operator:V"],
  ] as const;
  for (const [path, text] of cases) {
    for (const before of ["0.9.0", "1.0.0-rc.1"]) {
      const result = withVersion(path, text.replace(/\bV\b/g, before), "1.10.0");
      t.equal(result, text.replace(/\bV\b/g, "1.10.0"), `${path} from ${before}`);
    }
  }
});

t.test("earlier releases, MySQL versions and addresses are not replaced", async (t) => {
  const text =
    "Release 0.2.0, the tag `0.1.0`, mysql:9.7.4 and 10.1.0.0/16\nspec:\n  version: 8.4.2";
  t.equal(withVersion("install.md", text, "1.10.0"), text);
});
