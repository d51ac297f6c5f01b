// The public repositories of the server image.

/** Its tags cover amd64 and arm64. deploy/Dockerfile takes MySQL Shell from this repository. */
export const DEFAULT_REPOSITORY = "docker.io/library/mysql";

/** The default of earlier versions. Its plain tags are for amd64 only. */
export const ORACLE_REPOSITORY = "container-registry.oracle.com/mysql/community-server";
