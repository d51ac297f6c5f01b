# A health check for all kinds of mysql.oracle.com. Merge it into Argo CD's ConfigMap.
apiVersion: v1
kind: ConfigMap
metadata: { name: argocd-cm }
data:
  resource.customizations: |
    "mysql.oracle.com/*":
      health.lua: |
        local status = obj.status or {}
        local conditions = {}
        for _, condition in ipairs(status.conditions or {}) do
          conditions[condition.type] = condition
        end
        local function is(type, value)
          return conditions[type] ~= nil and conditions[type].status == value
        end
        local function health(word, type)
          return { status = word, message = conditions[type].message }
        end
        if (status.observedGeneration or obj.metadata.generation) ~= obj.metadata.generation then
          return { status = "Progressing", message = "The operator has not seen this spec yet" }
        end
        if is("Stalled", "True") then return health("Degraded", "Stalled") end
        if is("Reconciling", "True") then return health("Progressing", "Reconciling") end
        if is("Ready", "False") then
          return health(conditions.Ready.reason == "Stopped" and "Suspended" or "Degraded", "Ready")
        end
        if is("Degraded", "True") then return health("Degraded", "Degraded") end
        return { status = "Healthy" }
