// Checks the lists in src/controllers/cluster/model/server-settings.ts against real servers: the
// variables that must match before a server can join a group or be cloned.

import t from "tap";
import {
  VARIABLES_EQUAL_ON_ALL_MEMBERS,
  VARIABLES_THAT_MUST_MATCH_FOR_CLONE,
} from "../../src/controllers/cluster/model/server-settings.ts";
import { openStage } from "./mysqlsh-stage.ts";

t.setTimeout(400_000);

/** Another value than the default. */
const OTHERS: Readonly<Record<string, string>> = {
  character_set_filesystem: "latin1",
  character_set_server: "latin1",
  collation_server: "utf8mb4_bin",
  default_table_encryption: "ON",
};

t.test("a mismatch in each listed variable prevents a join or a clone", async (t) => {
  const stage = await openStage(t, 12_500);
  await stage.formCluster([4101, 4102]);
  await stage.manualStart(4102);
  const [group, member] = [stage.server(4101), stage.server(4102)];
  const joins = (): Promise<string> =>
    member.query("START GROUP_REPLICATION").then(() => "joins", String);
  t.strictSame(Object.keys(OTHERS), [
    ...VARIABLES_THAT_MUST_MATCH_FOR_CLONE,
    ...VARIABLES_EQUAL_ON_ALL_MEMBERS,
  ]);

  for (const name of VARIABLES_EQUAL_ON_ALL_MEMBERS) {
    await member.restart({ options: { [name]: OTHERS[name] } });
    t.match(await joins(), /3092|not configured properly/, `${name}: the group does not take it`);
    await member.restart({ options: { [name]: undefined } });
  }
  for (const name of VARIABLES_THAT_MUST_MATCH_FOR_CLONE) {
    const only = [...VARIABLES_THAT_MUST_MATCH_FOR_CLONE].map((
      other,
    ) => [other, other === name && OTHERS[name]]);
    const options = Object.fromEntries(only.map(([key, value]) => [key, value || undefined]));
    await member.restart({ options });
    t.equal(await joins(), "joins", `${name}: the group takes it`);
    await member.query("STOP GROUP_REPLICATION");
    await member.query("SET GLOBAL super_read_only = OFF");
    await member.query(`SET GLOBAL clone_valid_donor_list = '${group.address}'`);
    const clone = `CLONE INSTANCE FROM root@'${group.host}':${group.port} IDENTIFIED BY 'rootpw'`;
    const said = await member.query(clone).then(() => "cloned", String);
    t.match(said, /Clone Configuration/, `${name}: no clone`);
  }
});
