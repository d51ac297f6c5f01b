// Renders the volume and mounts with which the members resolve each other without DNS
// (agent/init/hosts-file.ts). The kubelet does not manage /etc/hosts in a container that mounts it.
//
// The container `initialize` creates the file as a copy of the kubelet's. So the file exists
// before a container mounts it.

import { HOSTS_FILE, HOSTS_VOLUME_NAME, POD_PATHS } from "../../../api/agent/pod-paths.ts";
import type { Container, Volume } from "../../../api/kinds.ts";
import type { RenderContext } from "./context.ts";

type Mounts = NonNullable<Container["volumeMounts"]>;

export type HostsParts = {
  readonly volumes: Volume[];
  /** For the containers that write the file. mysqld must not be able to redirect the agent. */
  readonly writerMounts: Mounts;
  readonly readerMounts: Mounts;
  /** A shell command that creates the file. */
  readonly copyCommand?: string;
};

const ETC_HOSTS = "/etc/hosts";

export function isEtcHostsMount({ mountPath }: { readonly mountPath: string }): boolean {
  return mountPath.replace(/\/+$/, "") === ETC_HOSTS;
}

/** Nothing is rendered if the user mounts an /etc/hosts into mysqld's container. */
export function renderHostsParts({ spec }: Pick<RenderContext, "spec">): HostsParts {
  const isUsers = spec.server?.volumeMounts?.some(isEtcHostsMount);
  if (isUsers) return { volumes: [], writerMounts: [], readerMounts: [] };
  const name = HOSTS_VOLUME_NAME;
  return {
    volumes: [{ name, emptyDir: { medium: "Memory", sizeLimit: "1Mi" } }],
    writerMounts: [{ name, mountPath: POD_PATHS.hosts }],
    readerMounts: [{ name, mountPath: ETC_HOSTS, subPath: HOSTS_FILE, readOnly: true }],
    copyCommand: `cat ${ETC_HOSTS} > ${POD_PATHS.hosts}/${HOSTS_FILE}`,
  };
}
