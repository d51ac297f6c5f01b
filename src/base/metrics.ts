// Counters, gauges and histograms in the Prometheus text format. There is no global registry: each
// program creates one and passes it down. Registering a name again returns the same metric, so that
// controllers can share metrics.

export type Labels = Record<string, string>;

export type Counter = Pick<Metric, "inc">;
export type Gauge = Pick<Metric, "set" | "clear">;
export type Histogram = Pick<Metric, "observe">;

type Kind = "counter" | "gauge" | "histogram";
type MetricDefinition = {
  help: string;
  labelNames: readonly string[];
  buckets?: readonly number[];
};

/** The default histogram buckets, in seconds, for reconciles and requests. */
export const DEFAULT_BUCKETS_SECONDS = [
  0.005,
  0.01,
  0.025,
  0.05,
  0.1,
  0.25,
  0.5,
  1,
  2.5,
  5,
  10,
  30,
  60,
];

class Metric {
  readonly kind: Kind;
  readonly #name: string;
  readonly #shape: MetricDefinition;
  /**
   * The time series, keyed by their labels in text form. A counter or gauge stores one value. A
   * histogram stores its bucket counts, followed by its sum.
   */
  readonly #series = new Map<string, number[]>();

  constructor(kind: Kind, name: string, shape: MetricDefinition) {
    this.kind = kind;
    this.#name = name;
    this.#shape = shape;
  }

  inc(labels: Labels = {}, by = 1): void {
    add(this.#valuesOf(labels), 0, by);
  }

  set(labels: Labels, value: number): void {
    this.#valuesOf(labels)[0] = value;
  }

  clear(): void {
    this.#series.clear();
  }

  observe(labels: Labels, value: number): void {
    const { buckets = [] } = this.#shape;
    const values = this.#valuesOf(labels);
    buckets.forEach((limit, n) => add(values, n, value > limit ? 0 : 1));
    add(values, buckets.length, value);
  }

  lines(): string[] {
    const { buckets, help } = this.#shape;
    const line = (part: string, pairs: string, value = 0): string =>
      `${this.#name}${part}${pairs && `{${pairs}}`} ${String(value).replace("Infinity", "Inf")}`;
    const values = [...this.#series].flatMap(([pairs, values]) => {
      if (buckets === undefined) return line("", pairs, values[0]);
      const upTo = (limit: number) =>
        `${pairs && `${pairs},`}le="${limit === Infinity ? "+Inf" : limit}"`;
      return [
        ...buckets.map((limit, n) => line("_bucket", upTo(limit), values[n])),
        line("_sum", pairs, values.at(-1)),
        line("_count", pairs, values.at(-2)),
      ];
    });
    const about = `# HELP ${this.#name} ${help.replace(/\n/g, " ")}`;
    return [about, `# TYPE ${this.#name} ${this.kind}`, ...values];
  }

  #valuesOf(labels: Labels): number[] {
    const { labelNames } = this.#shape;
    const unknown = Object.keys(labels).find((name) => !labelNames.includes(name));
    if (unknown !== undefined) throw new Error(`metric ${this.#name} has no label ${unknown}`);
    const pairs = labelNames.map((name) => `${name}="${escape(labels[name] ?? "")}"`).join();
    return this.#series.getOrInsert(pairs, [0]);
  }
}

const add = (values: number[], at: number, by: number) => values[at] = (values[at] ?? 0) + by;
/** Few values need escaping, and the test is much cheaper than the replacements. */
const escape = (text: string) =>
  /[\\"\n]/.test(text) ? text.replace(/[\\"\n]/g, "\\$&").replaceAll("\n", "n") : text;

export class MetricRegistry {
  readonly #metrics = new Map<string, Metric>();
  readonly #collectors: { collect: () => void; computed?: Gauge | undefined }[] = [];

  counter(name: string, help: string, labelNames: readonly string[] = []): Counter {
    return this.#register("counter", name, { help, labelNames });
  }

  gauge(name: string, help: string, labelNames: readonly string[] = []): Gauge {
    return this.#register("gauge", name, { help, labelNames });
  }

  histogram(
    name: string,
    help: string,
    labelNames: readonly string[] = [],
    buckets: readonly number[] = DEFAULT_BUCKETS_SECONDS,
  ): Histogram {
    return this.#register("histogram", name, { help, labelNames, buckets: [...buckets, Infinity] });
  }

  /**
   * Helps to register metrics that have fixed label values. For example,
   * `labelled(labels).counter(name, help)` registers a counter, and returns a function that
   * increments it with those labels. Gauges and histograms work in the same way.
   */
  labelled(labels: Labels) {
    const names = Object.keys(labels);
    return {
      /** Initialises the counter to 0, so that PromQL's rate() sees the first increment. */
      counter: (name: string, help: string): () => void => {
        const counter = this.counter(name, help, names);
        counter.inc(labels, 0);
        return () => counter.inc(labels);
      },
      gauge: (name: string, help: string): (value: number) => void => {
        const gauge = this.gauge(name, help, names);
        return (value) => gauge.set(labels, value);
      },
      histogram: (name: string, help: string): (value: number) => void => {
        const histogram = this.histogram(name, help, names);
        return (value) => histogram.observe(labels, value);
      },
    };
  }

  /**
   * Registers the callback `collect`, which sets metric values at the start of each scrape.
   *
   * `computed` is an optional gauge that `collect` fills from scratch every time. To save memory,
   * the registry clears that gauge after each scrape.
   */
  beforeRender(collect: () => void, computed?: Gauge): void {
    this.#collectors.push({ collect, computed });
  }

  /** The Prometheus text exposition (content type text/plain; version=0.0.4). */
  render(): string {
    for (const { collect } of this.#collectors) collect();
    const text = [...this.#metrics.values()].flatMap((metric) => metric.lines()).join("\n") + "\n";
    for (const { computed } of this.#collectors) computed?.clear();
    return text;
  }

  #register(kind: Kind, name: string, shape: MetricDefinition): Metric {
    const metric = this.#metrics.getOrInsertComputed(name, () => new Metric(kind, name, shape));
    if (metric.kind !== kind) {
      throw new Error(
        `cannot register metric ${name} as a ${kind}: it is already a ${metric.kind}`,
      );
    }
    return metric;
  }
}
