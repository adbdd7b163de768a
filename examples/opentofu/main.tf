# Manages a zone, a store, a till and a user group through the management API.

terraform {
  required_providers {
    restapi = {
      source  = "Mastercard/restapi"
      version = "~> 3.0"
    }
  }
}

variable "url" {
  description = "The organisation's URL, such as https://bailiwick.example:7421/v1/orgs/harbour"
  type        = string
}

variable "ca_file" {
  description = "The file with the cluster's CA certificate"
  type        = string
}

variable "key" {
  description = "The key of a service account"
  type        = string
  sensitive   = true
}

variable "store_name" {
  type    = string
  default = "Lerwick"
}

provider "restapi" {
  uri                  = var.url
  root_ca_file         = var.ca_file
  bearer_token         = var.key
  id_attribute         = "id"
  write_returns_object = true
}

# A plan compares every field of an object, except for those in `ignore_changes_to`.
locals {
  read_only = ["id", "revision", "created_at", "created_by", "updated_at", "updated_by"]
}

resource "restapi_object" "zone" {
  path              = "/zones"
  ignore_changes_to = local.read_only
  data              = jsonencode({ code = "shetland", name = "Shetland", parent = null, active = true })
}

resource "restapi_object" "store" {
  path = "/stores"
  # An update leaves these unchanged, so other people can suspend the store or allocate a group.
  ignore_changes_to = concat(local.read_only, ["active", "group", "observe", "trial", "labels"])
  data = jsonencode({
    code         = "lerwick-1"
    name         = var.store_name
    zone         = restapi_object.zone.id
    concept      = null
    external_ids = ["0417"]
    latitude     = "60.155"
    longitude    = "-1.145"
    time_zone    = "Europe/London"
    language     = "en-GB"
    currency     = "GBP"
  })
}

resource "restapi_object" "till" {
  path              = "/tills"
  ignore_changes_to = concat(local.read_only, ["active"])
  data              = jsonencode({ store = restapi_object.store.id, code = "t1", name = "Front desk" })
}

# The node chooses the ID of a user group, so it can be destroyed and created again.
resource "restapi_object" "staff" {
  path              = "/user-groups"
  ignore_changes_to = concat(local.read_only, ["link"])
  data = jsonencode({
    name        = "Shetland staff"
    description = ""
    audience    = "employee"
    controls    = [{ control = "CARTS_VIEWER", places = ["zone:${restapi_object.zone.id}"] }]
    sets        = []
  })
}
