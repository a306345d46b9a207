# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: covey
description: A clustered MQTT broker that keeps each persistent session on three nodes
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
keywords: [mqtt, broker]
