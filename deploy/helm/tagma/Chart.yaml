apiVersion: v2
name: tagma
description: A tag and profile platform with identity resolution and exact audience counts
type: application
version: 0.5.0
appVersion: "0.5.0"
kubeVersion: ">=1.27.0-0"
keywords: [customer-data, identity-resolution, segmentation]
