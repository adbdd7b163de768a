{{- if .Values.backup.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "bailiwick.fullname" . }}-backup
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "bailiwick.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  suspend: {{ .Values.maintenance.enabled }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels:
            {{- include "bailiwick.labels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          restartPolicy: Never
          {{- include "bailiwick.podSettings" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "bailiwick.containerSettings" . | nindent 14 }}
              command: [/usr/bin/bailiwick]
              args:
                - cluster
                - backup
                - /backups
                - --keep={{ .Values.backup.keep }}
                {{- range .Values.backup.encryptTo }}
                - {{ printf "--encrypt-to=%s" . | quote }}
                {{- end }}
              env:
                - name: BAILIWICK_NODES
                  value: {{ include "bailiwick.clientAddresses" . | quote }}
                - name: BAILIWICK_CA
                  value: /etc/bailiwick/tls/ca.crt
                - name: BAILIWICK_TOKEN_FILE
                  value: /etc/bailiwick/credential/token
              resources:
                {{- toYaml .Values.backup.resources | nindent 16 }}
              volumeMounts:
                - name: backups
                  mountPath: /backups
                - name: ca
                  mountPath: /etc/bailiwick/tls
                  readOnly: true
                - name: credential
                  mountPath: /etc/bailiwick/credential
                  readOnly: true
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ required "set backup.claimName to a PersistentVolumeClaim for the backups" .Values.backup.claimName | quote }}
            # Only the CA certificate: the job must not hold the nodes' key.
            - name: ca
              secret:
                secretName: {{ include "bailiwick.tlsSecret" . | quote }}
                items:
                  - key: ca.crt
                    path: ca.crt
            - name: credential
              secret:
                secretName: {{ required "set backup.tokenSecret to a Secret with the key `token`" .Values.backup.tokenSecret | quote }}
                defaultMode: 288 # 0440
{{- end }}
