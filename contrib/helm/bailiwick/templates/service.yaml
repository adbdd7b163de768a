apiVersion: v1
kind: Service
metadata:
  name: {{ include "bailiwick.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "bailiwick.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "bailiwick.nodeSelectorLabels" . | nindent 4 }}
  ports:
    - name: client
      port: {{ .Values.ports.client }}
      targetPort: client
      appProtocol: tcp
    - name: https
      port: {{ .Values.ports.https }}
      targetPort: https
      appProtocol: https
