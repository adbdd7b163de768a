{{- $operator := required "set firstOperator to the first operator's certificate: --set-file firstOperator=certs/operator.pem" .Values.firstOperator }}
{{- if or (contains "PRIVATE KEY" $operator) (not (contains "-----BEGIN CERTIFICATE-----" $operator)) }}
{{- fail "firstOperator must be a PEM certificate without its private key: pass it with --set-file" }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "bailiwick.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "bailiwick.labels" . | nindent 4 }}
data:
  node.toml: |
    {{- include "bailiwick.nodeToml" . | nindent 4 }}
  operator.pem: {{ toJson $operator }}
