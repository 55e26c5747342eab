apiVersion: v2
name: udrbd
description: DRBD in user space, in place of the kernel module that Piraeus loads
type: application
version: 0.3.0
kubeVersion: '>=1.30.0-0'
