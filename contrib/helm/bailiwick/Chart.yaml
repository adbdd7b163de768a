apiVersion: v2
name: bailiwick
description: A Bailiwick cluster, which decides access for tills, users and applications
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.27.0-0"
annotations:
  licenses: Apache-2.0
