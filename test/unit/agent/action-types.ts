// Every action type, for the tests that check that none is forgotten.

import type { ActionType } from "../../../src/agent/decide/actions.ts";

export const ACTION_TYPES = [
  "steady",
  "idle",
  "wait",
  "create-cluster",
  "record-bootstrap",
  "add-instance",
  "start-group-replication",
  "leave-group",
  "leave-to-rejoin",
  "rejoin-instance",
  "remove-instance",
  "apply-received",
  "reboot-cluster",
  "mark-excluded",
  "record-recovery",
  "reclone-instance",
  "clone",
  "catch-up",
  "stop-copy",
  "remove-member",
  "set-primary",
  "set-label",
  "keep-account",
] as const satisfies readonly ActionType[];
