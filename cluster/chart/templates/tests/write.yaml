{{- $name := include "slotcast.name" . -}}
# `helm test` waits until the cluster is healthy, and then writes and reads a key that expires.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  namespace: {{ quote .Release.Namespace }}
  labels: { app.kubernetes.io/name: {{ $name }}-test, app.kubernetes.io/instance: {{ quote .Release.Name }} }
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "slotcast.pod" . | nindent 2 }}
  securityContext: {{- toYaml .Values.podSecurityContext | nindent 4 }}
  containers:
    - name: test
      {{- include "slotcast.image" . | nindent 6 }}
      command: [bash, -euc]
      args:
        - |
          slotcast ctl health --wait --timeout 2m
          value=written-$RANDOM$RANDOM
          slotcast ctl exec -- SET helm-test "$value" EX 60
          slotcast ctl exec -- GET helm-test | grep "$value"
      env:
        - { name: SLOTCAST_ADDRESS, value: "{{ $name }}.{{ .Release.Namespace }}.svc:7101" }
        {{- include "slotcast.loginEnv" . | nindent 8 }}
      resources:
        requests: { cpu: 10m }
        limits: { memory: 256Mi }
      {{- include "slotcast.containerSecurity" . | nindent 6 }}
      volumeMounts: {{- include "slotcast.loginMounts" . | nindent 8 }}
  volumes: {{- include "slotcast.loginVolumes" . | nindent 4 }}
