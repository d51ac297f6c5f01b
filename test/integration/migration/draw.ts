// Pure: draws a migration from a seed, and derives what the product may object to in it.

import { Chance } from "../../model/random.ts";
import { COLUMNS, type Trait, type TraitName, TRAITS } from "./traits.ts";

/** The only zone in the source's time zone tables. */
export const NAMED_ZONE = "America/New_York";

/** Each choice is a deck of eight cards, given as the number of each kind. */
export const CHOICES = {
  /** London equals UTC in winter. */
  systemZone: { "UTC": 2, "Asia/Tokyo": 2, "Europe/London": 2, "Australia/Adelaide": 2 },
  timeZone: { "SYSTEM": 5, "+00:00": 1, "+05:30": 1, [NAMED_ZONE]: 1 },
  scheduler: { "on": 5, "off": 2, "turned off later": 1 },
  overrider: { none: 4, SUPER: 2, role: 2 },
  /** A managed service has read_only, no root, and a heartbeat that the provider's account writes. */
  lock: { super_read_only: 3, managed: 3, read_only: 2 },
  /** A one-time event that falls due between the copy and the cut-over. */
  dueEvent: { "none": 2, "PRESERVE": 3, "NOT PRESERVE": 3 },
  /** Whether the administrator applies the remedies in warnings and plans, or just approves. */
  administrator: { repairs: 4, approves: 4 },
};

type Choices = { readonly [K in keyof typeof CHOICES]: keyof typeof CHOICES[K] };

export type Migration = Choices & {
  readonly seed: number;
  readonly method: "Clone" | "Dump";
  readonly traits: readonly TraitName[];
  /** The traits whose changes come immediately before the source is locked. */
  readonly late: readonly TraitName[];
  readonly tables: readonly { columns: readonly (keyof typeof COLUMNS)[]; rows: number }[];
};

const keysOf = <T extends object>(object: T) => Object.keys(object) as (keyof T & string)[];

/**
 * Of every 20 seeds, four are harmless, and eight for each method share the same shuffled decks.
 * Twenty seeds thus meet every card with both methods, which independent draws would not.
 */
export function drawMigration(seed: number): Migration {
  const chance = new Chance(seed);
  const isHarmless = seed % 5 === 0;
  const first = seed - (seed - 1) % 20 + (seed - 1) % 2;
  const players = Array.from({ length: 10 }, (_, n) => first + 2 * n).filter((one) => one % 5 > 0);
  const dealer = new Chance(-first);
  const deal = (deck: Readonly<Record<string, number>>) => {
    const cards = Object.entries(deck).flatMap(([card, count]) => Array<string>(count).fill(card));
    return isHarmless ? chance.of(cards) : dealer.shuffled(cards)[players.indexOf(seed)];
  };
  const drawn = Object.fromEntries(
    keysOf(CHOICES).map((name) => [name, deal(CHOICES[name])]),
  ) as Choices;
  const choices: Choices = !isHarmless ? drawn : {
    ...drawn,
    systemZone: "UTC",
    timeZone: "SYSTEM",
    scheduler: "on",
    overrider: drawn.lock === "managed" ? "none" : drawn.overrider,
    lock: drawn.lock === "managed" ? "managed" : "super_read_only",
  };
  const traits = keysOf(TRAITS).filter((name) => {
    const { differs, obstacle } = TRAITS[name];
    if ((differs ?? obstacle) === undefined) return deal({ yes: 4, no: 4 }) === "yes";
    return !isHarmless && deal({ yes: 2, no: 6 }) === "yes";
  });
  return {
    seed,
    method: seed % 2 === 1 ? "Clone" : "Dump",
    ...choices,
    dueEvent: choices.scheduler === "on" ? choices.dueEvent : "none",
    traits,
    late: traits.filter((name) => TRAITS[name].following !== undefined && chance.is(0.25)),
    tables: Array.from({ length: 1 + chance.below(3) }, () => ({
      columns: chance.shuffled(keysOf(COLUMNS)).slice(0, 2 + chance.below(5)),
      rows: chance.below(300),
    })),
  };
}

export const traitsOf = (names: readonly TraitName[]): Trait[] => names.map((name) => TRAITS[name]);

/** The names in the obstacles that the check must report. It may report no others. */
export function expectedObstacles(migration: Migration): string[] {
  const { scheduler, systemZone, timeZone, traits } = migration;
  return [
    ...systemZone !== "UTC" && timeZone === "SYSTEM" ? ["TZ"] : [],
    ...traitsOf(traits).flatMap(({ before, event, obstacle }) =>
      obstacle ?? (scheduler === "off" && before && event || [])
    ),
  ];
}

/** The accounts that can still write once the source is locked. */
export function expectedWriters({ lock, overrider }: Migration): string[] {
  if (lock === "super_read_only") return [];
  return [...lock === "read_only" ? ["root"] : [], ...overrider === "none" ? [] : ["batch"]];
}

/** The names of everything that may differ at the cut-over if the administrator repairs nothing. */
export function expectedDifferences(migration: Migration): string[] {
  const { scheduler, timeZone, traits } = migration;
  return [
    ...["SYSTEM", "+00:00"].includes(timeZone) ? [] : ["time_zone"],
    ...traitsOf(traits).flatMap(({ before, differs, event }) => {
      const isDormant = scheduler === "turned off later" || scheduler === "off" && !before;
      return differs ?? (isDormant && event ? `shop.${event}` : []);
    }),
  ];
}

/** True if the text has the name as a whole word. */
export function mentions(text: string, name: string): boolean {
  return new RegExp(`(?<!\\w)${name.replaceAll(".", "\\.")}(?!\\w)`).test(text);
}
