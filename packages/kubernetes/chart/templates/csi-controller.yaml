{{- if .Values.csi.enabled }}
{{- $name := "aether-csi-controller" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "aether.labels" . | nindent 4 }}
---
# What the sidecars need, by deploy/kubernetes in their repositories, without the features that are off here.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels: {{- include "aether.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [persistentvolumes], verbs: [get, list, watch, create, patch, delete] }
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, watch, update] }
  - { apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch] }
  - { apiGroups: [""], resources: [nodes], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [events], verbs: [list, watch, create, update, patch] }
  - { apiGroups: [storage.k8s.io], resources: [storageclasses, csinodes, volumeattributesclasses], verbs: [get, list, watch] }
  - { apiGroups: [storage.k8s.io], resources: [volumeattachments], verbs: [get, list, watch, patch] }
  - { apiGroups: [storage.k8s.io], resources: [volumeattachments/status], verbs: [patch] }
  {{- if .Values.csi.snapshots }}
  - { apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshots], verbs: [get, list, watch, update] }
  - { apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotclasses], verbs: [get, list, watch] }
  - { apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents], verbs: [get, list, watch, update, patch] }
  - { apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents/status], verbs: [update, patch] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "aether.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "aether.labels" . | nindent 4 }}
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, watch, create, update, delete] }
  # The driver keeps its renewed certificate there.
  - { apiGroups: [""], resources: [secrets], resourceNames: [aether-credentials], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "aether.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }]
---
{{- $confined := `{ allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }` }}
{{- $sidecars := dict "provisioner" (list "--default-fstype=ext4") "attacher" (list) "resizer" (list "--handle-volume-inuse-error=false") }}
{{- if .Values.csi.snapshots }}{{ $_ := set $sidecars "snapshotter" (list) }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "aether.labels" . | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: aether, app.kubernetes.io/component: csi-controller }
  template:
    metadata:
      labels:
        {{- include "aether.labels" . | nindent 8 }}
        app.kubernetes.io/component: csi-controller
    spec:
      serviceAccountName: {{ $name }}
      priorityClassName: system-cluster-critical
      imagePullSecrets: {{ .Values.image.pullSecrets | toJson }}
      nodeSelector: {{ .Values.csi.controller.nodeSelector | toJson }}
      tolerations: {{ .Values.csi.controller.tolerations | toJson }}
      # One user for all containers, which share the socket.
      securityContext: { runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: driver
          image: {{ include "aether.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [csi, --socket=/csi/csi.sock, --access=/credentials/access.pem, --secret=aether-credentials]
          resources: {{ .Values.csi.controller.resources | toJson }}
          securityContext: {{ $confined }}
          volumeMounts:
            - { name: socket, mountPath: /csi }
            - { name: credentials, mountPath: /credentials, readOnly: true }
        {{- range $sidecar, $flags := $sidecars }}
        - name: {{ $sidecar }}
          image: {{ get $.Values.csi.sidecars $sidecar | quote }}
          args: {{ concat (list "--csi-address=/csi/csi.sock" "--leader-election" "--timeout=2m") $flags | toJson }}
          resources: { requests: { cpu: 10m, memory: 32Mi } }
          securityContext: {{ $confined }}
          volumeMounts: [{ name: socket, mountPath: /csi }]
        {{- end }}
      volumes:
        - { name: socket, emptyDir: {} }
        - { name: credentials, secret: { secretName: aether-credentials, defaultMode: 0440 } }
{{- end }}
