// The built-in Kubernetes kinds that we create, watch or read, with their API paths. The types come
// from the package kubernetes-types, which has no run-time code.

import type * as apps from "kubernetes-types/apps/v1.js";
import type * as batch from "kubernetes-types/batch/v1.js";
import type * as core from "kubernetes-types/core/v1.js";
import type * as networking from "kubernetes-types/networking/v1.js";
import type * as policy from "kubernetes-types/policy/v1.js";
import type * as rbac from "kubernetes-types/rbac/v1.js";
import type { KubeObject } from "../kube/object.ts";
import { resourceType } from "../kube/resource.ts";

export type {
  Container,
  ContainerStatus,
  EnvVar,
  ObjectReference,
  PodSpec,
  Probe,
  TopologySpreadConstraint,
  Volume,
} from "kubernetes-types/core/v1.js";

/** The Kubernetes type T, with `metadata.name` and the fields listed in K made required. */
export type Kind<T, K extends keyof T = never> =
  & Omit<T, "apiVersion" | "kind" | "metadata">
  & { [P in K]-?: NonNullable<T[P]> }
  & KubeObject;

/** A Pod template whose `spec` is required. */
export type PodTemplateSpec = core.PodTemplateSpec & { spec: core.PodSpec };

export type Event = Kind<core.Event, "type" | "reason" | "message">;
export type Pod = Kind<core.Pod, "spec">;
export type Service = Kind<core.Service, "spec">;
export type Secret = Kind<core.Secret>;
export type ConfigMap = Kind<core.ConfigMap>;
export type ServiceAccount = Kind<core.ServiceAccount>;
export type Node = Kind<core.Node>;
export type PersistentVolumeClaim = Kind<core.PersistentVolumeClaim, "spec">;
export type StatefulSet = Kind<apps.StatefulSet, "spec"> & { spec: { template: PodTemplateSpec } };
export type Job = Kind<batch.Job, "spec">;
export type Role = Kind<rbac.Role, "rules">;
export type RoleBinding = Kind<rbac.RoleBinding>;
export type PodDisruptionBudget = Kind<policy.PodDisruptionBudget>;
export type NetworkPolicy = Kind<networking.NetworkPolicy>;

export const pods = resourceType<Pod>("v1", "Pod", "pods");
export const events = resourceType<Event>("v1", "Event", "events");
export const services = resourceType<Service>("v1", "Service", "services");
export const secrets = resourceType<Secret>("v1", "Secret", "secrets");
export const configMaps = resourceType<ConfigMap>("v1", "ConfigMap", "configmaps");
export const serviceAccounts = resourceType<ServiceAccount>(
  "v1",
  "ServiceAccount",
  "serviceaccounts",
);
export const persistentVolumeClaims = resourceType<PersistentVolumeClaim>(
  "v1",
  "PersistentVolumeClaim",
  "persistentvolumeclaims",
);
export const nodes = resourceType<Node>("v1", "Node", "nodes", false);
export const statefulSets = resourceType<StatefulSet>("apps/v1", "StatefulSet", "statefulsets");
export const jobs = resourceType<Job>("batch/v1", "Job", "jobs");
export const roles = resourceType<Role>("rbac.authorization.k8s.io/v1", "Role", "roles");
export const roleBindings = resourceType<RoleBinding>(
  "rbac.authorization.k8s.io/v1",
  "RoleBinding",
  "rolebindings",
);
export const networkPolicies = resourceType<NetworkPolicy>(
  "networking.k8s.io/v1",
  "NetworkPolicy",
  "networkpolicies",
);
/** A custom resource that Prometheus Operator defines. Its CRD may not be installed. */
export type ServiceMonitor = KubeObject & { spec: Readonly<Record<string, unknown>> };
export const serviceMonitors = resourceType<ServiceMonitor>(
  "monitoring.coreos.com/v1",
  "ServiceMonitor",
  "servicemonitors",
);
export const podDisruptionBudgets = resourceType<PodDisruptionBudget>(
  "policy/v1",
  "PodDisruptionBudget",
  "poddisruptionbudgets",
);
