import t from "tap";
import { AgentMetrics } from "../../../../src/agent/publish/metrics.ts";
import * as a from "../builders.ts";

t.test("the observation age is measured from the last successful answer", (t) => {
  const metrics = new AgentMetrics(a.identity(1));
  const ageAt = (now: number): string | undefined => {
    metrics.updateForScrape({ now, lagSeconds: undefined });
    return /^mysql_agent_observation_age_seconds\S* (\S+)$/m.exec(metrics.registry.render())?.[1];
  };
  const silent = (at: number) => ({ server: "unusable", at, detail: "no answer" }) as const;
  metrics.observed(silent(1_000), 0);
  t.equal(ageAt(3_000), "2", "it has never answered");
  metrics.observed({ ...a.up(a.member(1)), at: 10_000 }, 0);
  metrics.observed(silent(70_000), 0);
  t.equal(ageAt(71_000), "61");
  t.end();
});
