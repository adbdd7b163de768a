//! The APIs that applications, gateways and directories call.

pub(crate) mod authorizer;
pub(crate) mod authzen;
pub(crate) mod gateway_configs;
pub(crate) mod gateways;
pub(crate) mod reasons;
pub(crate) mod receipts;
pub(crate) mod rest;
pub(crate) mod scim;
