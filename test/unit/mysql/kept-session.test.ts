import t from "tap";
import { KeptSession } from "../../../src/mysql/kept-session.ts";
import type { Session } from "../../../src/mysql/session.ts";

/** A server whose logins end when the test says so. */
function setUp() {
  const logins: PromiseWithResolvers<Session>[] = [];
  const kept = new KeptSession();
  const get = () =>
    kept.get(() => {
      const login = Promise.withResolvers<Session>();
      logins.push(login);
      return login.promise;
    });
  const admit = (index: number): Session => {
    const session = { broken: false, close: () => void (session.broken = true) };
    logins[index]?.resolve(session as unknown as Session);
    return session as unknown as Session;
  };
  return { admit, get, kept, logins };
}

t.test("callers share one session, until it is broken", async (t) => {
  const { admit, get, kept, logins } = setUp();
  const both = Promise.all([get(), get()]);
  t.equal(kept.current, undefined);
  const first = admit(0);
  for (const session of [...await both, await get(), kept.current]) t.equal(session, first);
  t.equal(logins.length, 1);

  first.close();
  t.equal(kept.current, undefined);
  const reopened = get();
  t.equal(admit(1), await reopened);
});

t.test("a failed login is not remembered", async (t) => {
  const { admit, get, logins } = setUp();
  const refused = get();
  logins[0]?.reject(new Error("refused"));
  await t.rejects(refused, /refused/);
  const next = get();
  t.equal(admit(1), await next);
});

t.test("close ends a session that is still logging in, and spares a later one", async (t) => {
  const { admit, get, kept } = setUp();
  const interrupted = get();
  kept.close();
  const later = get();
  const open = admit(1);
  await later;
  admit(0);
  t.equal((await interrupted).broken, true);
  t.equal(kept.current, open);
  kept.close();
  t.equal(open.broken, true);
});
