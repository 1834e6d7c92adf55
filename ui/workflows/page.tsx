export const WorkflowsPage = () => <div class="consumers" />;
