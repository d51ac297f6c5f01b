import t from "tap";
import { dumpNameOf } from "../../../../src/controllers/backup/render-job.ts";

t.test("a dump's name fits a file name, and still tells two Backups apart", async (t) => {
  t.equal(dumpNameOf("main", "nightly"), "main-nightly");
  const [one, other] = ["1", "2"].map((end) => dumpNameOf("c".repeat(52), "b".repeat(252) + end));
  t.equal(one?.length, 130);
  t.not(one, other);
});
