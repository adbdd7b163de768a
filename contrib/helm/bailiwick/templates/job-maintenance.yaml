{{- if .Values.maintenance.args }}
{{- if not .Values.maintenance.enabled }}
{{- fail "maintenance.args needs stopped nodes: set maintenance.enabled first" }}
{{- end }}
{{- $pod := printf "%s-%d" (include "bailiwick.fullname" .) (int .Values.maintenance.ordinal) -}}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each revision of the release has its own.
  name: {{ include "bailiwick.fullname" . }}-maintenance-{{ .Release.Revision }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "bailiwick.labels" . | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "bailiwick.labels" . | nindent 8 }}
        app.kubernetes.io/component: maintenance
    spec:
      restartPolicy: Never
      {{- include "bailiwick.podSettings" . | nindent 6 }}
      containers:
        - name: maintenance
          {{- include "bailiwick.containerSettings" . | nindent 10 }}
          args: {{ toJson .Values.maintenance.args }}
          env:
            - name: BAILIWICK_CONFIG
              value: /etc/bailiwick/config/node.toml
            - name: BAILIWICK_NAME
              value: {{ $pod }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            {{- include "bailiwick.nodeMounts" . | nindent 12 }}
            {{- if .Values.backup.claimName }}
            - name: backups
              mountPath: /backups
            {{- end }}
      volumes:
        {{- include "bailiwick.nodeVolumes" . | nindent 8 }}
        - name: data
          persistentVolumeClaim:
            claimName: data-{{ $pod }}
        {{- with .Values.backup.claimName }}
        - name: backups
          persistentVolumeClaim:
            claimName: {{ quote . }}
        {{- end }}
{{- end }}
