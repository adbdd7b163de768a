# Tells openapi-python-client how to send the media types that it does not know.
content_type_overrides:
  text/csv: application/octet-stream
  application/vnd.openxmlformats-officedocument.spreadsheetml.sheet: application/octet-stream
  application/vnd.ms-excel.sheet.macroenabled.12: application/octet-stream
  application/vnd.ms-excel: application/octet-stream
  application/vnd.oasis.opendocument.spreadsheet: application/octet-stream
  text/tab-separated-values: application/octet-stream
