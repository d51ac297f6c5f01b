// The advice for a refused write follows the obstacle.

import t from "tap";
import { describeWayPastRefusal } from "../../../../src/controllers/write/refusal.ts";
import { ApiError } from "../../../../src/kube/api-error.ts";

t.test("only a StorageClass that cannot expand gets the advice to change it", async (t) => {
  const advice = (cause: string, httpStatus = 403) => {
    const status = { message: `persistentvolumeclaims "data-main-0" is forbidden: ${cause}` };
    return describeWayPastRefusal(new ApiError("patch", httpStatus, { status }));
  };
  t.equal(
    advice(
      "exceeded quota: team, requested: requests.storage=4Gi, used: requests.storage=1Gi, " +
        "limited: requests.storage=3Gi",
    ),
    "raise ResourceQuota team",
  );
  t.equal(advice("maximum storage usage per PersistentVolumeClaim is 2Gi"), "remove that obstacle");
  t.match(
    advice(
      "only dynamically provisioned pvc can be resized and the storageclass that provisions " +
        "the pvc must support resize",
    ),
    /allowVolumeExpansion/,
  );
  t.equal(advice("etcd is down", 500), undefined);
});
