# Helm can leave out a CRD only by leaving out the chart that holds it.
apiVersion: v2
name: backups
description: The CustomResourceDefinition of Backups
version: 0.7.0
