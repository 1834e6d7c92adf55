export const QueuesPage = () => <div class="consumers" />;
