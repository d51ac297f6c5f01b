// The steps of replacing a Cluster's CA, and what each waits for.

import { shortHash } from "../../../src/base/hash.ts";
import { sameJson } from "../../../src/base/json.ts";
import { planReplacement, type ReplacementFacts } from "../../../src/controllers/authority/plan.ts";
import type { SecretTexts } from "../../../src/controllers/secret-data.ts";
import { generateAuthority } from "../../../src/pki/certificates.ts";

import t from "tap";

const [first, second] = [generateAuthority(0), generateAuthority(0)];
const [OLD, NEW, OLD_KEY, NEW_KEY] = [
  first.certificate,
  second.certificate,
  first.key.reveal(),
  second.key.reveal(),
];
const SECRETS = {
  absent: {},
  old: { "ca.crt": OLD, "ca.key": OLD_KEY },
  prepared: { "ca.crt": OLD + NEW, "ca.key": OLD_KEY, "next.key": NEW_KEY },
  switched: { "ca.crt": NEW + OLD, "ca.key": NEW_KEY, "previous.key": OLD_KEY },
  new: { "ca.crt": NEW, "ca.key": NEW_KEY },
};
const MEMBER_LAGS = { members: new Map([["main-1", undefined]]) };
const USER_LAGS = { users: new Map([["shop", "other"]]) };
const USERS_UNMANAGED = { users: new Map(), whyUsersUnmanaged: "It is off" };

type State = keyof typeof SECRETS;
const ROWS: [State, string | undefined, Partial<ReplacementFacts>, State | RegExp][] = [
  ["old", "prepare", {}, "prepared"],
  ["old", "prepare", { isPaused: true }, /^Waiting.*paused/],
  ["old", "switch", {}, /^Waiting.*must first be/],
  ["absent", "prepare", {}, /^Waiting.*no generated CA/],
  ["absent", "prepare", { unowned: "ca" }, /^Waiting.*does not own Secret ca.*owner reference/],
  ["prepared", "prepare", USER_LAGS, /^Waiting.*: shop/],
  ["prepared", "prepare", {}, /^Prepared/],
  ["prepared", "swicth", {}, /^Waiting.*must first be/],
  ["prepared", "switch", USER_LAGS, /^Waiting.*: shop/],
  ["prepared", "switch", MEMBER_LAGS, /^Waiting.*: main-1/],
  ["prepared", "switch", {}, "switched"],
  ["prepared", undefined, {}, "old"],
  ["switched", "switch", {}, /^Switched/],
  ["switched", "prepare", MEMBER_LAGS, "prepared"],
  ["switched", undefined, MEMBER_LAGS, /^Waiting.*: main-1/],
  ["switched", undefined, {}, "new"],
  ["old", "prepare", USERS_UNMANAGED, /^Waiting.*It is off/],
  ["prepared", "switch", USERS_UNMANAGED, /^Waiting.*It is off/],
  ["prepared", undefined, USERS_UNMANAGED, "old"],
  ["switched", undefined, USERS_UNMANAGED, "new"],
  ["new", undefined, USER_LAGS, /^Waiting/],
  ["new", undefined, {}, /^$/],
];

for (const [state, request, more, expected] of ROWS) {
  t.test(`a CA that is ${state}, asked to ${request ?? "finish"}: ${expected}`, async (t) => {
    const secret: SecretTexts = SECRETS[state];
    const current = new Map([["any", shortHash(secret["ca.crt"] ?? "")]]);
    const { change, status } = planReplacement({
      request,
      isPaused: false,
      secret,
      members: current,
      users: current,
      ...more,
    }, () => second);
    t.ok(
      sameJson({ ...secret, ...change }, SECRETS[typeof expected === "string" ? expected : state]),
    );
    t.match(
      Object.values(status ?? {}).join(),
      typeof expected === "string" ? /^Waiting/ : expected,
    );
  });
}
