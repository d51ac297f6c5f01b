import t from "tap";
import { SchemaComparer } from "../../../../src/agent/standby/source-schemas.ts";
import { COMPLETE_SCOPE_FORMAT } from "../../../../src/mysql/schemas.ts";
import type { Session } from "../../../../src/mysql/session.ts";
import { FakeClock } from "../../base/fake-clock.ts";

const ANSWER = { format: COMPLETE_SCOPE_FORMAT, at: 2, checksums: [], details: [] };

for (
  const [name, unusable] of Object.entries({
    "does not answer": [],
    "is of another release": [{ ...ANSWER, format: "other" }],
  })
) {
  t.test(`triggers and events are not equal while the peer's agent ${name}`, async (t) => {
    let answers: object[] = unusable;
    const query = async (sql: string) => {
      if (/VARIABLE_VALUE answer/.test(sql)) {
        return answers.map((one) => ({ answer: JSON.stringify(one) }));
      }
      return /FROM information_schema/.test(sql) ? [] : [{ executed: "", late: 0, now: 1 }];
    };
    const session = { query } as unknown as Session;
    const clock = new FakeClock();
    const comparer = new SchemaComparer({ clock, signal: new AbortController().signal });
    const compare = async () => {
      const result = comparer.compare({ source: session, local: session }, {} as never, true);
      for (let second = 0; second < 15; second++) await clock.advance(1_000);
      return await result;
    };
    t.match(await compare(), [{ topic: "Peer", text: /^triggers and events were not compared/ }]);
    answers = [ANSWER];
    t.strictSame(await compare(), [], "the next comparison asks again, without any DDL");
  });
}
