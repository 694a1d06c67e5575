{{- if .Values.csi.enabled }}
{{- $name := "aether-csi-node" }}
{{- $kubelet := .Values.csi.kubeletDir | trimSuffix "/" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "aether.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels: {{- include "aether.labels" . | nindent 4 }}
rules: [{ apiGroups: [""], resources: [nodes], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "aether.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "aether.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: aether, app.kubernetes.io/component: csi-node }
  template:
    metadata:
      labels:
        {{- include "aether.labels" . | nindent 8 }}
        app.kubernetes.io/component: csi-node
    spec:
      serviceAccountName: {{ $name }}
      priorityClassName: system-node-critical
      # It listens on no port, and should not wait for the network's plugin.
      hostNetwork: true
      imagePullSecrets: {{ .Values.image.pullSecrets | toJson }}
      nodeSelector: {{ .Values.csi.node.nodeSelector | toJson }}
      tolerations: {{ .Values.csi.node.tolerations | toJson }}
      containers:
        - name: driver
          image: {{ include "aether.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - csi
            - --node
            - --node-name=$(NODE_NAME)
            - --socket={{ $kubelet }}/plugins/csi.aether.infra/csi.sock
            - --register={{ $kubelet }}/plugins_registry
          env: [{ name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }]
          resources: {{ .Values.csi.node.resources | toJson }}
          securityContext: { privileged: true, runAsUser: 0, runAsGroup: 0 }
          volumeMounts:
            - { name: kubelet, mountPath: {{ $kubelet | quote }}, mountPropagation: Bidirectional }
            # A container's own /dev would lack the disks that come later.
            - { name: devices, mountPath: /dev }
      volumes:
        - { name: kubelet, hostPath: { path: {{ $kubelet | quote }}, type: Directory } }
        - { name: devices, hostPath: { path: /dev, type: Directory } }
{{- end }}
