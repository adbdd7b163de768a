# Envoy Gateway (Kubernetes Gateway API): every route of the gateway `eg` asks Bailiwick by gRPC, unless it has a SecurityPolicy of its own.
# Such a policy takes the place of this one, and its route is open to everybody: give it `mergeType: StrategicMerge`, and no `extAuth`.
# Whoever may create a SecurityPolicy can switch Bailiwick off.
# Requires Envoy Gateway 1.8 or later, which introduced `mergeType`.
#
# The gateway proves itself by a certificate that the cluster's authority has signed, so no key is in here:
#   bailiwick-node certs --dir authority --operator envoy-gateway
#   bailiwick credential create enforcement-point envoy-gateway --with-certificate authority/envoy-gateway.pem
#   kubectl create secret tls bailiwick-client --cert=authority/envoy-gateway.pem --key=authority/envoy-gateway.key
#   kubectl create configmap bailiwick-ca --from-file=ca.crt=authority/ca.pem
# The EnvoyProxy resource below has to be the one that the GatewayClass or the Gateway refers to.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata:
  name: bailiwick
spec:
  targetRefs:
  - group: gateway.networking.k8s.io
    kind: Gateway
    name: eg
  extAuth:
    failOpen: false
    grpc:
      backendRefs:
      - name: bailiwick
        port: 7420
      # Where a node stops, the questions that it had are asked again.
      backendSettings:
        retry:
          numRetries: 2
          retryOn: { triggers: [connect-failure, refused-stream, reset] }
          # Keep `maxInterval`: without it the controller drops the whole update, and the proxy runs without authorization.
          perRetry: { backOff: { baseInterval: 1ms, maxInterval: 10ms } }
---
# Callers can't say where they come from. Where another balancer stands before the gateway, leave `X-Forwarded-For` out, and let
# `clientIPDetection` tell of it. A gateway has one such policy: add this to yours if there is one.
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: ClientTrafficPolicy
metadata:
  name: bailiwick
spec:
  targetRefs:
  - group: gateway.networking.k8s.io
    kind: Gateway
    name: eg
  headers:
    earlyRequestHeaders:
      remove: [X-Forwarded-For, X-Real-IP, Forwarded]
---
# The nodes, wherever they run: list the addresses of their `web_listen`.
apiVersion: v1
kind: Service
metadata:
  name: bailiwick
spec:
  selector: { app: bailiwick }
  ports:
  - port: 7420
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  name: bailiwick
spec:
  targetRefs:
  - group: ""
    kind: Service
    name: bailiwick
  validation:
    caCertificateRefs:
    - group: ""
      kind: ConfigMap
      name: bailiwick-ca
    # All nodes' certificates have to bear this name.
    hostname: bailiwick.example
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyProxy
metadata:
  name: bailiwick
spec:
  backendTLS:
    clientCertificateRef:
      kind: Secret
      name: bailiwick-client
