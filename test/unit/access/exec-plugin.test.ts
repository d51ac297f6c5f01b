import t from "tap";
import {
  type ExecPlugin,
  parseExecCredential,
  renderExecInfoEnvValue,
  runExecPlugin,
  type RunProgram,
} from "../../../src/access/exec-plugin.ts";
import { describeError } from "../../../src/base/errors.ts";
import { FakeClock } from "../base/fake-clock.ts";

const apiVersion = "client.authentication.k8s.io/v1";
const credential = (status: unknown, more: object = {}): string =>
  JSON.stringify({ apiVersion, kind: "ExecCredential", status, ...more });
const plugin: ExecPlugin = { apiVersion, command: "aws", args: ["eks"], env: {} };

for (
  const { name, stdout, says } of [
    { name: "output that is not JSON", stdout: "tok-secret", says: /output is not JSON$/ },
    { name: "no kind", stdout: "{}", says: /not a valid ExecCredential/ },
    {
      name: "no status",
      stdout: credential(undefined),
      says: /not a valid ExecCredential: status/,
    },
    {
      name: "an apiVersion other than the requested one",
      stdout: credential(
        { token: "tok-secret" },
        { apiVersion: "client.authentication.k8s.io/v1beta1" },
      ),
      says: /returned apiVersion client.authentication.k8s.io\/v1beta1/,
    },
    { name: "neither token nor certificate", stdout: credential({}), says: /neither a token/ },
    {
      name: "a certificate without its key",
      stdout: credential({ token: "tok-secret", clientCertificateData: "C" }),
      says: /only one of clientCertificateData and clientKeyData/,
    },
    {
      name: "an invalid expirationTimestamp",
      stdout: credential({ token: "tok-secret", expirationTimestamp: "soon" }),
      says: /expirationTimestamp is not a valid time/,
    },
  ]
) {
  t.test(`parseExecCredential() refuses ${name}`, async (t) => {
    try {
      parseExecCredential(stdout, plugin, "plugin aws");
      t.fail("no error");
    } catch (error) {
      t.match(describeError(error), says);
      t.match(describeError(error), /^plugin aws/);
      t.notMatch(describeError(error), /tok-secret/);
    }
  });
}

t.test("parseExecCredential() accepts tokens and certificates", async (t) => {
  const expirationTimestamp = "2023-11-14T22:14:20Z";
  const { token, ...rest } = parseExecCredential(
    credential({
      token: "t",
      clientCertificateData: "C",
      clientKeyData: "K",
      expirationTimestamp,
    }),
    plugin,
    "p",
  );
  t.equal(token?.reveal(), "t");
  t.strictSame(rest, { cert: "C", key: "K", expiresAt: Date.parse(expirationTimestamp) });
  const pair = credential({ clientCertificateData: "C", clientKeyData: "K" });
  t.match(parseExecCredential(pair, plugin, ""), { cert: "C", key: "K", token: undefined });
});

t.test("renderExecInfoEnvValue() includes cluster info only on request", async (t) => {
  const told = { apiVersion, kind: "ExecCredential", spec: { interactive: false } };
  t.strictSame(JSON.parse(renderExecInfoEnvValue(plugin)), told);
  const asked = renderExecInfoEnvValue({ ...plugin, cluster: { server: "https://api" } });
  t.strictSame(JSON.parse(asked).spec, { interactive: false, cluster: { server: "https://api" } });
});

const ended = { code: 0, stdout: "", stderr: "", timedOut: false };
const running = (result: Awaited<ReturnType<RunProgram>>, given: Partial<ExecPlugin> = {}) =>
  runExecPlugin(
    { ...plugin, ...given },
    {},
    { run: () => Promise.resolve(result), clock: new FakeClock() },
  );

for (
  const { name, result, says } of [
    {
      name: "a failed program with its redacted stderr",
      result: { ...ended, code: 1, stderr: "login first\ntoken=tok-secret\n" },
      says:
        /^credential plugin aws failed: the plugin exited with code 1: login first token=\[redacted\]; install it$/,
    },
    {
      name: "a missing program",
      result: { ...ended, code: null, error: new Error("spawn aws ENOENT") },
      says: /the plugin could not be started; install it: spawn aws ENOENT$/,
    },
    {
      name: "a program that times out",
      result: { ...ended, code: null, timedOut: true },
      says: /did not exit within 60000 ms/,
    },
  ]
) {
  t.test(`runExecPlugin() reports ${name}`, async (t) => {
    const error = await running(result, { installHint: "install it\n" }).catch((error) => error);
    t.match(describeError(error), says);
  });
}

for (
  const { name, endsInMs, validMs } of [
    { name: "a minute before it expires", endsInMs: 3_600_000, validMs: 3_540_000 },
    { name: "halfway through a short lifetime", endsInMs: 30_000, validMs: 15_000 },
    { name: "after one second if it has already expired", endsInMs: -5_000, validMs: 1_000 },
    { name: "never if it has no expiry", endsInMs: undefined, validMs: Infinity },
  ]
) {
  t.test(`runExecPlugin() schedules a credential's renewal ${name}`, async (t) => {
    const at = endsInMs === undefined
      ? {}
      : { expirationTimestamp: new Date(new FakeClock().now() + endsInMs).toISOString() };
    const made = await running({ ...ended, stdout: credential({ token: "t", ...at }) });
    t.equal(made.validMs, validMs);
  });
}
