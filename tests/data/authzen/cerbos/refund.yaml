apiVersion: api.cerbos.dev/v1
resourcePolicy:
  resource: refund
  version: default
  rules:
    - actions: [issue]
      effect: EFFECT_ALLOW
      roles: [editor]
      condition:
        match:
          all:
            of:
              - expr: R.attr.amount <= 50
              - expr: R.attr.soldBy != P.id
              - expr: now().getHours("Europe/London") < 24
