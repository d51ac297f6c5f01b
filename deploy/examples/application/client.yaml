# A database, an account and a client for the Cluster of ../cluster.yaml. The client knows only its
# connection Secret. It verifies the server's certificate, and retries a write that fails.
apiVersion: mysql.oracle.com/v1alpha1
kind: Database
metadata: { name: visits }
spec:
  cluster: { name: main }
---
apiVersion: mysql.oracle.com/v1alpha1
kind: User
metadata: { name: visits }
spec:
  cluster: { name: main }
  grants:
    - { database: visits, access: Owner }
---
apiVersion: v1
kind: Pod
metadata: { name: visits }
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext: { runAsNonRoot: true, runAsUser: 27, seccompProfile: { type: RuntimeDefault } }
  volumes:
    - { name: connection, secret: { secretName: visits-connection } }
  containers:
    - name: client
      image: docker.io/library/mysql:9.7
      imagePullPolicy: IfNotPresent
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      volumeMounts: [{ name: connection, mountPath: /connection }]
      workingDir: /connection
      command:
        - /bin/sh
        - -c
        - |
          sql() {
            printf '[client]\npassword=%s\n' "`cat password`" |
              mysql --defaults-file=/dev/stdin --host="`cat host`" --user="`cat username`" \
                --ssl-mode=VERIFY_IDENTITY --ssl-ca=certificates --connect-timeout=1 \
                --skip-column-names --execute="$1" "`cat database`"
          }
          until sql 'CREATE TABLE IF NOT EXISTS visits (id INT PRIMARY KEY)'; do sleep 1; done
          id=1
          while sleep 0.1; do
            # REPLACE makes the retry safe, even if the failed attempt has committed.
            sql "REPLACE visits VALUES ($id); SELECT 'wrote', $id, @@hostname" && id=`expr $id + 1`
          done
