{{- if .Values.tls.certManager.enabled }}
{{- $service := printf "%s.%s" (include "bailiwick.fullname" .) .Release.Namespace -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "bailiwick.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "bailiwick.labels" . | nindent 4 }}
spec:
  secretName: {{ include "bailiwick.tlsSecret" . }}
  duration: {{ .Values.tls.certManager.duration }}
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  # A node is both a server and a client of its peers.
  usages: [digital signature, server auth, client auth]
  dnsNames:
    # Marks the certificate as that of a node of this cluster.
    - {{ dig "tls" "peer_name" (printf "node.%s.bailiwick.internal" .Values.cluster) .Values.settings | quote }}
    - "*.{{ include "bailiwick.podDomain" . }}"
    - {{ include "bailiwick.serviceHost" . }}
    - {{ $service }}.svc
    # For `kubectl port-forward`.
    - localhost
    {{- range .Values.tls.certManager.extraDnsNames }}
    - {{ quote . }}
    {{- end }}
  issuerRef:
    name: {{ required "set tls.certManager.issuerRef.name" .Values.tls.certManager.issuerRef.name | quote }}
    kind: {{ .Values.tls.certManager.issuerRef.kind }}
    group: {{ .Values.tls.certManager.issuerRef.group }}
{{- end }}
