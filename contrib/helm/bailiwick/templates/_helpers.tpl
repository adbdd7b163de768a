{{/*
The prefix of all resource names. Kubernetes limits the name of a CronJob, and in effect that of a
StatefulSet, to 52 characters, and the CronJob appends "-backup".
*/}}
{{- define "bailiwick.fullname" -}}
{{- $default := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) -}}
{{- $name := default $default .Values.fullnameOverride -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,43}[a-z0-9])?$" $name) -}}
{{- fail (printf "invalid resource name %q: set fullnameOverride to at most 45 lower-case letters, digits and dashes, starting with a letter" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{- define "bailiwick.labels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Selects the nodes' pods, but not those of the backup job. */}}
{{- define "bailiwick.nodeSelectorLabels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: node
{{- end }}

{{/* The fields that the specs of all pods share. */}}
{{- define "bailiwick.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers of the image share. */}}
{{- define "bailiwick.containerSettings" -}}
image: {{ printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/* No mount uses `subPath`, which would hide a renewed certificate from the node. */}}
{{- define "bailiwick.nodeMounts" -}}
- name: data
  mountPath: /var/lib/bailiwick
- name: config
  mountPath: /etc/bailiwick/config
  readOnly: true
- name: tls
  mountPath: /etc/bailiwick/tls
  readOnly: true
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* A node's volumes, except for its data. */}}
{{- define "bailiwick.nodeVolumes" -}}
- name: config
  configMap:
    name: {{ include "bailiwick.fullname" . }}
- name: tls
  secret:
    secretName: {{ include "bailiwick.tlsSecret" . | quote }}
    defaultMode: 288 # 0440
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The host name of the client Service. */}}
{{- define "bailiwick.serviceHost" -}}
{{ include "bailiwick.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The domain in which each pod has its host name. */}}
{{- define "bailiwick.podDomain" -}}
{{ include "bailiwick.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The client addresses of all pods, separated by commas. */}}
{{- define "bailiwick.clientAddresses" -}}
{{- range $ordinal := until (int .Values.replicaCount) -}}
{{- if $ordinal }},{{ end -}}
{{ include "bailiwick.fullname" $ }}-{{ $ordinal }}.{{ include "bailiwick.podDomain" $ }}:{{ $.Values.ports.client }}
{{- end -}}
{{- end }}

{{- define "bailiwick.tlsSecret" -}}
{{- if and .Values.tls.certManager.enabled .Values.tls.existingSecret -}}
{{- fail "both tls.existingSecret and tls.certManager.enabled are set: keep only one" -}}
{{- else if .Values.tls.certManager.enabled -}}
{{ include "bailiwick.fullname" . }}-tls
{{- else -}}
{{ required "set tls.existingSecret to a Secret with ca.crt, tls.crt and tls.key, or set tls.certManager.enabled" .Values.tls.existingSecret }}
{{- end -}}
{{- end }}

{{/*
The configuration of every node. JSON scalars are valid TOML, whereas `toToml` would write the
integers of a values file as floats.
*/}}
{{- define "bailiwick.nodeToml" -}}
cluster = {{ toJson .Values.cluster }}
data = "/var/lib/bailiwick"
peer_listen = "{{ .Values.listenAddress }}:{{ .Values.ports.peer }}"
client_listen = "{{ .Values.listenAddress }}:{{ .Values.ports.client }}"
web_listen = "{{ .Values.listenAddress }}:{{ .Values.ports.https }}"
plain_listen = "{{ .Values.listenAddress }}:{{ .Values.ports.plain }}"
first_operator = "/etc/bailiwick/config/operator.pem"
tls.ca = "/etc/bailiwick/tls/ca.crt"
tls.certificate = "/etc/bailiwick/tls/tls.crt"
tls.key = "/etc/bailiwick/tls/tls.key"
{{- range $key, $value := .Values.settings }}
{{- if kindIs "map" $value }}
{{- range $inner, $innerValue := $value }}
{{ $key }}.{{ $inner }} = {{ toJson $innerValue }}
{{- end }}
{{- else }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{- range $ordinal := until (int .Values.replicaCount) }}
{{- $name := printf "%s-%d" (include "bailiwick.fullname" $) $ordinal }}

[[initial_members]]
name = "{{ $name }}"
peer = "{{ $name }}.{{ include "bailiwick.podDomain" $ }}:{{ $.Values.ports.peer }}"
client = "{{ $name }}.{{ include "bailiwick.podDomain" $ }}:{{ $.Values.ports.client }}"
{{- end }}
{{- end }}
