// The fields of Cluster.spec that extend the members' Pods: sidecars, volumes, and the environment and
// mounts of mysqld. They have Kubernetes' own types, which the API server checks when the StatefulSet
// is applied. The rules here only keep them apart from the operator's own names, ports and paths.

import { z } from "zod";
import { AGENT_PORT, EXPORTER_PORT, MYSQL_PORT } from "../agent/pod-paths.ts";
import { RESERVED_VOLUME_NAMES } from "../names.ts";
import { stringMapSchema, withValidationRules } from "../rule.ts";

/** A string that must not match `reserved`, a pattern that is valid in both RE2 and JavaScript. */
const stringExcept = (reserved: string, what: string, maxLength = 63) =>
  withValidationRules(z.string().min(1).max(maxLength), [{
    cel: `!self.matches('^(${reserved})$')`,
    check: (value) => !new RegExp(`^(${reserved})$`).test(value),
    message: `the operator uses this ${what}`,
    remedy: `choose another ${what}`,
  }]);

const namedList = <S extends z.ZodType>(item: S, description: string) =>
  z.array(item).max(32).meta({
    description,
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": ["name"],
  });

const RESERVED_PORTS = [MYSQL_PORT, EXPORTER_PORT, AGENT_PORT];

const portSchema = z.looseObject({
  containerPort: withValidationRules(z.int().min(1).max(65_535), [{
    cel: `!(self in [${RESERVED_PORTS.join(", ")}])`,
    check: (port) => !RESERVED_PORTS.includes(port),
    message: "the operator uses this port",
    remedy: "choose another port",
  }]).describe("Number of the port."),
}).describe("A port, as in a container.");

export const sidecarsSchema = namedList(
  z.looseObject({
    name: stringExcept("mysql|agent|config|initialize|exporter", "name")
      .describe("Name of the container."),
    image: z.string().min(1).max(512).describe("Image of the container."),
    ports: z.array(portSchema).max(16).describe("Ports of the container.").optional(),
  }).describe("A container, as in a Pod."),
  "Containers added to each member's Pod, but not to Jobs. Default: none.",
);

export const volumesSchema = namedList(
  z.looseObject({
    name: stringExcept(
      [...RESERVED_VOLUME_NAMES, "exporter-login", "operator-.*"].join("|"),
      "name",
    )
      .describe("Name of the volume."),
  }).describe("A volume, as in a Pod."),
  "Volumes for sidecars and server.volumeMounts. Default: none.",
);

/** Our mount points, everything below them except in /tmp, and the directories above them. */
const RESERVED_PATHS = "/*|/(tmp|etc|etc/ssl|var|var/lib|var/run|run)/*|" +
  "/(var/lib/mysql|etc/ssl/mysql|etc/mysql-operator|(var/)?run/mysql-(operator|slow-log))(/.*)?";

export const serverExtensionsSchema = z.object({
  env: namedList(
    z.looseObject({
      name: z.string().min(1).max(253).describe("Name of the variable."),
    }).describe("A variable, as in a container."),
    "Environment variables, as in a container.",
  ).optional(),
  volumeMounts: z.array(
    z.looseObject({
      name: z.string().min(1).max(63).describe("Name of a volume."),
      mountPath: stringExcept(RESERVED_PATHS, "path", 512).describe("Absolute path."),
    }).describe("A mount, as in a container."),
  ).max(32).describe("Mounts, as in a container.").optional(),
}).describe(
  "env and volumeMounts for every container that runs mysqld, also in Jobs. Default: none.",
);

export const serviceAccountMetadataSchema = z.object({
  annotations: stringMapSchema({ maxEntries: 32, maxLength: 4096 })
    .describe("Annotations, such as a cloud identity.").optional(),
}).describe("annotations for the ServiceAccount of the members and Jobs. Default: none.");
