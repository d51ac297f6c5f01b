// Runs MySQL Shell calls, one at a time, and parses their output. The caller must decide whether a
// call is allowed, and must hold the Lease that serialises changes to the group. A successful call
// does not prove the member's state, so the caller checks the state with SQL afterwards.

import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Histogram } from "../../base/metrics.ts";
import { redact } from "../../base/secret.ts";
import type { Exec, ExecResult } from "../exec.ts";
import { parseShellFailure, type ShellFailure } from "./failure.ts";
import { parseShellOutput, type ShellOutput } from "./output.ts";
import {
  buildShellCommand,
  type Endpoint,
  formatEndpoint,
  type ShellCall,
  type ShellPaths,
} from "./request.ts";
import { withoutRelayedValues } from "../error-text.ts";

export type ShellOutcome =
  | { readonly ok: true; readonly output: ShellOutput }
  | { readonly ok: false; readonly failure: ShellFailure; readonly output: ShellOutput };

export type ShellOptions = {
  readonly exec: Exec;
  readonly places: ShellPaths;
  readonly log: Logger;
  readonly clock: Clock;
  /** The duration of each run, by operation and outcome. */
  readonly seconds: Histogram;
};

const MAX_LOGGED_OUTPUT_LINES = 20;

/** Runs the MySQL Shell calls of one agent in sequence. */
export class Shell {
  readonly #options: ShellOptions;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: ShellOptions) {
    this.#options = options;
  }

  /** Runs a call after all earlier ones. A failure of MySQL Shell is returned, not thrown. */
  run(call: ShellCall, session: Endpoint, signal: AbortSignal): Promise<ShellOutcome> {
    const outcome = this.#last.then(() => this.#run(call, session, signal));
    this.#last = outcome.catch(() => {}); // the caller gets the error through `outcome`
    return outcome;
  }

  async #run(call: ShellCall, session: Endpoint, signal: AbortSignal): Promise<ShellOutcome> {
    const { clock, exec, places } = this.#options;
    signal.throwIfAborted();
    const startedAt = clock.monotonic();
    const result = await exec(buildShellCommand(call, session, places), signal);
    const target = "target" in call ? formatEndpoint(call.target) : undefined;
    const failure = parseShellFailure(result, target);
    const output = parseShellOutput(result.stdout);
    const durationMs = Math.round(clock.monotonic() - startedAt);
    this.#record({ call, failure, result, output, durationMs });
    return failure === undefined ? { ok: true, output } : { ok: false, failure, output };
  }

  #record(run: {
    call: ShellCall;
    failure: ShellFailure | undefined;
    result: ExecResult;
    output: ShellOutput;
    durationMs: number;
  }): void {
    const { call, failure, durationMs } = run;
    const labels = { operation: call.type, outcome: failure?.kind ?? "ok" };
    this.#options.seconds.observe(labels, durationMs / 1000);
    const fields = { operation: call.type, durationMs, exitCode: run.result.code };
    if (failure === undefined) return this.#options.log.info("mysqlsh done", fields);
    this.#options.log.warn("mysqlsh failed", {
      ...fields,
      kind: failure.kind,
      code: failure.code,
      err: failure.message,
      said: run.output.messages.slice(-MAX_LOGGED_OUTPUT_LINES).map((line) =>
        redact(withoutRelayedValues(line.text.trim()))
      ),
      stderr: withoutRelayedValues(run.result.stderr).slice(-2000),
    });
  }
}
