openapi: 3.1.0
info:
  title: Repairs
  version: "1"
servers:
  - url: https://api.example.com/workshop
security:
  - oauth: [repairs.read]
paths:
  /repairs:
    get:
      operationId: listRepairs
      tags: [Repairs]
    post:
      operationId: bookRepair
      tags: [Repairs]
      security:
        - oauth: [repairs.write, parts.reserve]
  /repairs/{id}:
    get:
      operationId: getRepair
      tags: [Repairs]
      security:
        - oauth: [repairs.read]
        - oauth: [repairs.audit]
  /search/repairs:
    post:
      operationId: searchRepairs
      tags: [Repairs]
  /status:
    get:
      operationId: getStatus
      security: []
components:
  securitySchemes:
    oauth:
      type: oauth2
      flows:
        clientCredentials:
          tokenUrl: https://login.example.com/token
          scopes:
            repairs.read: Read repairs
            repairs.write: Book repairs
            repairs.audit: Inspect a repair
            parts.reserve: Reserve spare parts
