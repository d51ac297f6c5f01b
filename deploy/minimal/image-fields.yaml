# Makes an overlay's `images` rewrite the agents' image too. That image is in an annotation, because
# a path cannot select a single environment variable.
images:
  - kind: Deployment
    path: spec/template/metadata/annotations/mysql.oracle.com\/agent-image
