// The public repositories of the server image.

/**
 * The default repository of the server image, with tags for amd64 and arm64. deploy/Dockerfile also
 * takes MySQL Shell from this repository.
 */
export const DEFAULT_REPOSITORY = "docker.io/library/mysql";

/**
 * The default repository of earlier operator versions. Its tags without a suffix are amd64 only.
 */
export const ORACLE_REPOSITORY = "container-registry.oracle.com/mysql/community-server";
