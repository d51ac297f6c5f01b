// The public repositories of the server image.

/**
 * The default repository of the server image, with tags for amd64 and arm64. deploy/Dockerfile also
 * takes MySQL Shell from this repository.
 */
export const DEFAULT_IMAGE_REPOSITORY = "docker.io/library/mysql";

/**
 * Stored data up to 0.2.0: the default server image repository, which those Clusters keep. Its
 * plain version tags, such as "8.4", have no arm64 image.
 */
export const ORACLE_IMAGE_REPOSITORY = "container-registry.oracle.com/mysql/community-server";
