{{- if .Values.csi.enabled }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.aether.infra
  labels: {{- include "aether.labels" . | nindent 4 }}
spec:
  attachRequired: true
  podInfoOnMount: false
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
{{- range .Values.csi.storageClasses }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ required "each of csi.storageClasses needs a name" .name | quote }}
  labels: {{- include "aether.labels" $ | nindent 4 }}
provisioner: csi.aether.infra
# A volume is made where its first pod is to run.
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
reclaimPolicy: {{ .reclaimPolicy | default "Delete" }}
parameters: {{ .parameters | default dict | toJson }}
{{- end }}
{{- if .Values.csi.snapshots }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: aether
  labels: {{- include "aether.labels" . | nindent 4 }}
driver: csi.aether.infra
deletionPolicy: Delete
{{- end }}
{{- end }}
