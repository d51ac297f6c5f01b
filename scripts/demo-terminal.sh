# What the tutorial needs from the demo: a volume for backups, and a terminal with kubectl and the
# plugin. demo.sh sources this file.

# The default name is the one that deploy/docs/tutorial.md shows.
if [ "$PREFIX" = mo ]; then TERMINAL=$CACHE/demo; else TERMINAL=$CACHE/demo-$PREFIX; fi

# prepare_terminal KUBECTL KUBECONFIG: writes the file that a second terminal sources.
prepare_terminal() {
  remove_terminal
  mkdir -m 700 "$TERMINAL" "$TERMINAL/bin"
  ln -s "$1" "$TERMINAL/bin/kubectl"
  ln -s "$NODE_JS" "$TERMINAL/bin/node"
  ln -s "$PROJECT/src/package-main.js" "$TERMINAL/bin/kubectl-mysql"
  "$1" --kubeconfig "$2" config view --flatten >"$TERMINAL/kubeconfig"
  "$1" --kubeconfig "$TERMINAL/kubeconfig" config set-context --current --namespace=demo >/dev/null
  printf 'export PATH=%q:"$PATH" KUBECONFIG=%q\n' "$TERMINAL/bin" "$TERMINAL/kubeconfig" >"$TERMINAL/env"
}

remove_terminal() { rm -rf "$TERMINAL"; }

# create_backup_claim FOLDER: FOLDER must be the same on all nodes, and writable by any user.
create_backup_claim() {
  "$TERMINAL/bin/kubectl" --kubeconfig "$TERMINAL/kubeconfig" apply -f - >/dev/null <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: demo-backups }
spec: { accessModes: [ReadWriteMany], capacity: { storage: 2Gi }, hostPath: { path: $1 } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: backups }
spec:
  accessModes: [ReadWriteMany]
  resources: { requests: { storage: 2Gi } }
  storageClassName: ""
  volumeName: demo-backups
END
}

show_terminal() {
  printf '\nRun this line in a second terminal, and then follow deploy/docs/tutorial.md\n  source %q\n\n' "$TERMINAL/env"
}
