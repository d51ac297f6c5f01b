// Reads the controller-runtime metrics that both MOCO and this operator expose.

import { waitFor } from "../../test/integration/operator-world.ts";

const LIMIT_MS = 600_000;

/** Returns each series of a metric as its raw label text and its value. */
export function seriesOf(text: string, name: string): [labels: string, value: number][] {
  return text.split("\n").flatMap((line) => {
    const [, labels = "", value] = new RegExp(`^${name}\\{(.*)\\} (\\S+)$`).exec(line) ?? [];
    return value === undefined ? [] : [[labels, Number(value)]];
  });
}

export const sum = (series: readonly [string, number][]): number =>
  series.reduce((all, [, value]) => all + value, 0);

/** Waits until the controller has run at least `reconciles` reconciles and its queue is empty. */
export async function untilIdle(
  port: number,
  controller: string,
  reconciles: number,
): Promise<void> {
  await waitFor(`${reconciles} reconciles of ${controller}`, LIMIT_MS, async () => {
    const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    const made = sum(
      seriesOf(text, "controller_runtime_reconcile_total").filter(([of]) =>
        of.includes(`controller="${controller}"`)
      ),
    );
    const busy = sum(seriesOf(text, "workqueue_depth")) +
      sum(seriesOf(text, "controller_runtime_active_workers"));
    return made >= reconciles && busy === 0 || `${made} reconciles, ${busy} left`;
  });
}
