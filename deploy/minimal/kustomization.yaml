# Runs the operator from the image mysql-operator-minimal, and the agents and Jobs from
# mysql-operator. List this folder under `components` in an overlay, and set both names under the
# overlay's `images`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations:
  - image-fields.yaml
patches:
  - target: { kind: Deployment, name: mysql-operator }
    patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: mysql-operator
      spec:
        template:
          metadata:
            annotations:
              mysql.oracle.com/agent-image: mysql-operator:0.7.0
          spec:
            containers:
              - name: operator
                image: mysql-operator-minimal:0.7.0
                env:
                  - name: OPERATOR_IMAGE
                    value: null
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.annotations['mysql.oracle.com/agent-image']
