apiVersion: v1
kind: Service
metadata:
  name: {{ include "bailiwick.fullname" . }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "bailiwick.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  # A pod is ready only with a quorum, so the pods must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "bailiwick.nodeSelectorLabels" . | nindent 4 }}
  ports:
    {{- range $name, $port := .Values.ports }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $name }}
    {{- end }}
